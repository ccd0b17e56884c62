import { createHash } from 'node:crypto';
import type { _Record, AttributeValue } from '@aws-sdk/client-dynamodb-streams';
import type { DynamoDBRecord, StreamRecord as LambdaRecord, AttributeValue as LambdaValue } from 'aws-lambda';
import type { EpochMs } from '../../lib/time.ts';

type Attributes = Record<string, LambdaValue>;

/** A change as functions get it: attributes in DynamoDB JSON, binary values in base64. */
export interface StreamRecord extends DynamoDBRecord {
  readonly dynamodb: LambdaRecord & {
    /** Seconds since 1970. */
    readonly ApproximateCreationDateTime: number;
    readonly Keys: Attributes;
    readonly SequenceNumber: string;
  };
}

export const TTL_IDENTITY = { type: 'Service', principalId: 'dynamodb.amazonaws.com' } as const;

export function streamRecord(record: _Record, arn: string, region: string): StreamRecord {
  const { dynamodb = {}, userIdentity } = record;
  const created = dynamodb.ApproximateCreationDateTime ?? new Date(0);
  return {
    // Unique over all streams, whereas a local DynamoDB counts from one in each stream.
    eventID: createHash('md5').update(`${arn} ${record.eventID}`).digest('hex'),
    eventName: record.eventName ?? 'MODIFY',
    eventVersion: record.eventVersion ?? '1.1',
    eventSource: 'aws:dynamodb',
    awsRegion: region,
    dynamodb: {
      ApproximateCreationDateTime: Math.floor(created.getTime() / 1000),
      Keys: image(dynamodb.Keys) ?? {},
      NewImage: image(dynamodb.NewImage),
      OldImage: image(dynamodb.OldImage),
      SequenceNumber: dynamodb.SequenceNumber ?? '',
      SizeBytes: dynamodb.SizeBytes ?? 0,
      StreamViewType: dynamodb.StreamViewType,
    },
    eventSourceARN: arn,
    userIdentity: userIdentity && {
      type: userIdentity.Type ?? '',
      principalId: userIdentity.PrincipalId ?? '',
    },
  };
}

export function createdAt(record: StreamRecord): EpochMs {
  return (record.dynamodb.ApproximateCreationDateTime * 1000) as EpochMs;
}

/** The lane of a record. Lambda keeps the order of one item only, so two items of one partition may have two lanes. */
export function laneOf(record: StreamRecord, keys: readonly string[], lanes: number): number {
  if (lanes === 1) return 0;
  const key = JSON.stringify(keys.map((name) => record.dynamodb.Keys[name]));
  return createHash('md5').update(key).digest().readUInt32BE() % lanes;
}

function image(attributes: Record<string, AttributeValue> | undefined): Attributes | undefined {
  if (attributes === undefined) return undefined;
  return Object.fromEntries(Object.entries(attributes).map(([name, value]) => [name, json(value)]));
}

function json(value: AttributeValue): LambdaValue {
  if (value.B !== undefined) return { B: base64(value.B) };
  if (value.BS !== undefined) return { BS: value.BS.map(base64) };
  if (value.M !== undefined) return { M: image(value.M) ?? {} };
  if (value.L !== undefined) return { L: value.L.map(json) };
  return value as LambdaValue;
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}
