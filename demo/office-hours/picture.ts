import type { OfficeSample } from './office.ts';
import { savingTexts } from './report.ts';
import type { OfficeSummary } from './summary.ts';
import { DAY_MINUTES, PEAK, weekTime } from './week.ts';

const WIDTH = 800;
const HEIGHT = 220;
const PLOT = { left: 44, right: 780, top: 76, bottom: 188 };

/** The picture has its own background, because a page's theme can differ from the one that the browser reports. */
const STYLE = `
    svg { --paper: #ffffff; --ink: #1f2328; --line: #8c959f; --used: #0969da; --saved: #dafbe1 }
    @media (prefers-color-scheme: dark) {
      svg { --paper: #0d1117; --ink: #e6edf3; --line: #6e7681; --used: #58a6ff; --saved: #14351f }
    }
    text { font: 14px system-ui, sans-serif; fill: var(--ink) }
    .headline { font-size: 20px; font-weight: 600 }
    .paper { fill: var(--paper) }
    .used { fill: var(--used) }
    .saved { fill: var(--saved); stroke: var(--line) }
    .midnight { stroke: var(--line); stroke-dasharray: 2 4 }
  `;

/** The machines of a week as an SVG image, in front of the hours that a group that never sleeps would have run. */
export function weekPicture(summary: OfficeSummary, samples: readonly OfficeSample[]): string {
  const { left, right, top, bottom } = PLOT;
  const { share, hours, baseline } = savingTexts(summary);
  const awake = summary.saving.baseline;
  const x = (minute: number) => (left + ((right - left) * minute) / (summary.days * DAY_MINUTES)).toFixed(1);
  const y = (machines: number) => (bottom - ((bottom - top) * machines) / PEAK).toFixed(1);
  const steps = samples
    .filter(({ machines }, at) => machines !== samples[at - 1]?.machines)
    .map(({ minute, machines }) => `H${x(minute)}V${y(machines)}`);
  const days = Array.from({ length: summary.days }, (_, day) => day * DAY_MINUTES);
  const midnights = days.slice(1).map((minute) => `M${x(minute)} ${top}V${bottom}`);
  const names = days.map(
    (minute) => `<text x="${x(minute + DAY_MINUTES / 2)}" y="${bottom + 20}">${weekTime(minute)}</text>`,
  );
  const headline = `${share} fewer machine hours: ${hours}`;
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${HEIGHT}" viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img">
  <title>${headline}</title>
  <style>${STYLE}</style>
  <rect class="paper" width="${WIDTH}" height="${HEIGHT}" rx="8"/>
  <text class="headline" x="${left}" y="32">${headline}</text>
  <rect class="used" x="${left}" y="48" width="14" height="14"/>
  <text x="${left + 20}" y="60">Machines that run</text>
  <rect class="saved" x="${left + 180}" y="48" width="14" height="14"/>
  <text x="${left + 200}" y="60">Saved, ${baseline}</text>
  <path class="saved" d="M${left} ${bottom}V${y(awake)}H${right}V${bottom}Z"/>
  <path class="midnight" d="${midnights.join('')}"/>
  <path class="used" d="M${left} ${bottom}${steps.join('')}H${right}V${bottom}Z"/>
  <text x="${left - 8}" y="${top + 5}" text-anchor="end">${PEAK}</text>
  <text x="${left - 8}" y="${y(awake)}" dy="5" text-anchor="end">${awake}</text>
  <text x="${left - 8}" y="${bottom + 5}" text-anchor="end">0</text>
  <g text-anchor="middle">
    ${names.join('\n    ')}
  </g>
</svg>
`;
}
