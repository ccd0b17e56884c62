/** `npm run surface`: adds what is new to surface.txt. It never takes a line out. */
import { writeFileSync } from 'node:fs';
import { presentSurface, RECORD, recordedSurface } from './surface.ts';

const recorded = recordedSurface();
const all = [...new Set([...recorded, ...(await presentSurface())])].sort();
writeFileSync(RECORD, `${all.join('\n')}\n`);
console.log(`${all.length - recorded.length} lines were added to ${RECORD}`);
