import { clockTime, counted } from '../numbers.ts';
import { playScenes } from '../scenes/play.ts';
import type { Scene } from '../scenes/scene.ts';
import { type SceneResult, timeOfMinute } from '../scenes/scene-run.ts';
import { type Chapter, type EngineStage, type PlayedChapter, unmetClaims } from './chapter.ts';

const TIMEZONE = 'Europe/Berlin';
const NODES = 3;
/** The minutes after 18:00 at which the schedule's window opens and closes, and the scene ends. */
const OPENS = 2;
const CLOSES = 10;
const MINUTES = 18;

const timeText = (minute: number): string => clockTime(timeOfMinute(minute), TIMEZONE);

const SCENE: Scene = {
  id: 'games',
  title: 'The node scaler also waits for running games',
  groups: [{ name: 'games', desired: 0, max: NODES }],
  spec: {
    replicas: 0,
    schedules: [
      {
        name: 'evening',
        timezone: TIMEZONE,
        cron: `${OPENS} 18 * * *`,
        durationMinutes: CLOSES - OPENS,
        replicas: NODES,
      },
    ],
  },
  // So few players come that there is only one game, which outlasts the window.
  demand: () => 0.1,
  gameMinutes: 12,
  incidents: [],
  onCall: [CLOSES + 4, /games-\d+/],
  claims: ({ at, last }) => ({
    'the group grows when the window opens': at(OPENS - 1).desired[0] === 0 && at(CLOSES - 1).nodes.active === NODES,
    'only the node with the game outlasts the window': at(CLOSES + 4).desired[0] === 1 && at(CLOSES + 4).games === 1,
    'that node is removed after the game': last.desired[0] === 0,
  }),
};

export const SCHEDULED_GROUP: Chapter<EngineStage> = {
  title: SCENE.title,
  setting: [
    `The schedule asks for ${NODES} nodes from ${timeText(OPENS)} to ${timeText(CLOSES)}, and otherwise for none. Time is simulated.`,
  ],
  play,
};

async function play({ signal, ...engine }: EngineStage): Promise<PlayedChapter> {
  const { scenes, violations } = await playScenes(signal, undefined, { ...engine, scenes: [SCENE], minutes: MINUTES });
  return {
    lines: scenes.flatMap(timelineOf),
    problems: [...scenes.flatMap(({ claims }) => unmetClaims(claims)), ...violations],
  };
}

/** A line for each change between two samples of the cluster. */
function timelineOf({ samples }: SceneResult): string[] {
  return samples.flatMap(({ minute, nodes, games, desired: [size = 0] }, at) => {
    const before = samples[at - 1];
    if (before === undefined) return [];
    const grown = size - (before.desired[0] ?? 0);
    const left = size === 0 ? 'The group is empty.' : `It keeps ${size}, with ${counted(games, 'game')} still running.`;
    const changes = [
      grown > 0 && `Berth orders ${counted(grown, 'machine')}.`,
      nodes.active > before.nodes.active &&
        nodes.pending === 0 &&
        `The group has ${counted(nodes.active, 'ready node')}.`,
      games > before.games && 'Players start an online game on one of the nodes.',
      nodes.draining > before.nodes.draining &&
        `Berth closes ${counted(before.nodes.active - nodes.active, 'node')} to new games.`,
      games < before.games && 'The game ends.',
      grown < 0 && `Berth removes ${counted(-grown, 'node')}. ${left}`,
    ];
    return changes.filter(Boolean).map((change) => `${timeText(minute)}  ${change}`);
  });
}
