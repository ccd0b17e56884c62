import { type PromiseName, play } from './history.ts';
import { drawStory, type Story } from './story.ts';

/** The seed, and the log of the shortest part of its story that still breaks the promise. */
export async function reportOf(seed: number, promise: PromiseName): Promise<string> {
  const story = await shortened(drawStory(seed), promise);
  const head = `seed ${seed}, shortened: ${story.nodes} nodes, messages take ${story.lag} s, slots keep ${story.historyLimit} old tasks`;
  const stops = `stops: ${JSON.stringify(story.slowness ?? 'at once')}`;
  return [head, stops, ...(await play(story)).log(promise)].join('\n');
}

async function shortened(story: Story, promise: PromiseName): Promise<Story> {
  const simpler = story.steps.map((_, at): Story => ({ ...story, steps: story.steps.toSpliced(at, 1) }));
  if (story.lag > 0) simpler.push({ ...story, lag: 0 });
  if (story.slowness) simpler.push({ ...story, slowness: undefined });
  if (story.turbulence !== undefined) simpler.push({ ...story, turbulence: undefined });
  for (const candidate of simpler) {
    if ((await play(candidate)).breaches.has(promise)) return shortened(candidate, promise);
  }
  return story;
}
