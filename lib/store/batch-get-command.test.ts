import { Readable } from 'node:stream';
import { BatchGetCommand } from '@aws-sdk/lib-dynamodb';
import { expect, test } from 'vitest';
import { batchGetCommand } from './batch-get-command.ts';
import { dynamoClient } from './dynamo.ts';

const INPUT = { RequestItems: { t: { Keys: [{ k: 'a' }, { k: 'b' }] } } };
const VALUES = [
  ...[
    { S: '' },
    { S: 'é😀' },
    { N: '-0.5' },
    { N: '1E+30' },
    { B: 'AAH/' },
    { B: '' },
    { BOOL: false },
    { NULL: true },
  ],
  ...[{ SS: ['a', 'b'] }, { NS: ['1'] }, { BS: ['AQ=='] }, { L: [] }, { M: { constructor: { N: '0' } } }],
];
const BODY = Buffer.from(
  JSON.stringify({ Responses: { t: [{ all: { L: VALUES } }] }, UnprocessedKeys: { t: { Keys: [{ k: { S: 'b' } }] } } }),
);

/** Sends `command` to a server that answers one byte at a time, and whose first response breaks off. */
async function answerTo(command: BatchGetCommand) {
  let tries = 0;
  function* bytes() {
    for (const byte of BODY) {
      yield Buffer.of(byte);
      if (tries++ === 0) throw Object.assign(new Error('aborted'), { code: 'ECONNRESET' });
    }
  }
  const handle = async () => ({ response: { statusCode: 200, headers: {}, body: Readable.from(bytes()) } });
  const { $metadata, ...answer } = await dynamoClient({ requestHandler: { handle } }).send(command);
  expect($metadata.attempts).toBe(2);
  return answer;
}

test('a batch is read as the SDK would read it', async () => {
  expect(await answerTo(batchGetCommand(INPUT))).toEqual(await answerTo(new BatchGetCommand(INPUT)));
});
