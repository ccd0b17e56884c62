import * as cdk from 'aws-cdk-lib';
import type { IConstruct } from 'constructs';

/** Accepts one finding of cdk-nag on one construct, with the reason. `berth-app.nag.integration.test.ts` lists all accepted findings. */
export function acknowledge(construct: IConstruct, finding: { readonly id: string; readonly reason: string }): void {
  try {
    cdk.Validations.of(construct).acknowledge(finding);
  } catch {
    // Older releases of the CDK lack this call, or reject an id that contains an ARN. The template is the same without it.
  }
}
