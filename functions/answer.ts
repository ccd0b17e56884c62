import type { CloudFormationCustomResourceEvent } from 'aws-lambda';

/** The longest failure reason. CloudFormation limits the whole response to 4,096 bytes. */
const MAX_REASON_LENGTH = 1_000;
const RESPONSE_TIMEOUT_MS = 10_000;

/**
 * Runs `change`, and sends its attributes or its error to CloudFormation. Throws if the response is not accepted, so
 * that Lambda retries the event.
 * @param id the physical id once `change` has succeeded. If it is new, CloudFormation later deletes the former one
 */
export async function runAndRespond(
  event: CloudFormationCustomResourceEvent,
  change: () => Promise<Record<string, string>>,
  id?: string,
): Promise<void> {
  const outcome = await change().then(
    (Data) => ({ Status: 'SUCCESS', Data }),
    (error: unknown) => ({
      Status: 'FAILED',
      Reason: (error instanceof Error ? error.message : String(error)).slice(0, MAX_REASON_LENGTH),
    }),
  );
  const { StackId, RequestId, LogicalResourceId } = event;
  const formerId = event.RequestType === 'Create' ? LogicalResourceId : event.PhysicalResourceId;
  const mayChangeId = outcome.Status === 'SUCCESS' && event.RequestType !== 'Delete';
  const PhysicalResourceId = mayChangeId ? (id ?? formerId) : formerId;
  // The URL is signed without a content type, and fetch would add one to a string.
  const body = Buffer.from(JSON.stringify({ ...outcome, StackId, RequestId, LogicalResourceId, PhysicalResourceId }));
  const { ok, status } = await fetch(event.ResponseURL, {
    method: 'PUT',
    body,
    signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS),
  });
  if (!ok) throw new Error(`CloudFormation did not accept the response: status ${status}`);
}
