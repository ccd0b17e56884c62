// Asks the URL ten times a second until its input closes. From the first success on, it prints a line for each answer.
// It never tries again.
import { get } from 'node:http';
import { text } from 'node:stream/consumers';

process.stdin.on('end', () => process.exit()).resume();

let wasServed = false;

function print(line) {
  wasServed ||= line.startsWith('200 ');
  if (wasServed) console.log(line);
}

const fail = (error) => print(`failed: ${error.code ?? error.message}`);

setInterval(() => {
  get(process.argv[2], { signal: AbortSignal.timeout(30_000) }, (answer) => {
    text(answer).then((body) => print(`${answer.statusCode} ${body.trim()}`), fail);
  }).on('error', fail);
}, 100);
