import { expect, test } from 'vitest';
import type { TickError } from '../state/actions.ts';
import { admissionFindings } from './warnings.ts';

const WHY = 'admission webhook "keep.example.com" denied the request: no';
const denied = (subject: string): TickError => ({
  operation: 'deleteGameServer',
  subject,
  kind: 'rejected',
  code: 'AdmissionDenied',
  message: WHY,
});
const forbidden: TickError = { operation: 'cordon', subject: 'n1', code: '403', message: 'no right', kind: 'denied' };

test('reports all denials by webhooks in one warning, with a few names and the first message', () => {
  const [finding, ...more] = admissionFindings([
    forbidden,
    ...Array.from({ length: 200 }, (_, at) => denied(`g${at}`)),
  ]);
  expect(more).toEqual([]);
  expect(finding?.reason).toBe('AdmissionDenied');
  expect(finding?.message).toContain('deleteGameServer of g0, deleteGameServer of g1');
  expect(finding?.message).toContain(`and 195 more: ${WHY}.`);
});

test('does not report a missing permission as a denial by a webhook', () => {
  expect(admissionFindings([forbidden])).toEqual([]);
});
