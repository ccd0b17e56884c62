import type { Answers } from '../../lib/console/questions.ts';
import type { Query } from '../route.ts';

/** What every view gets. */
export interface ViewProps {
  readonly status: Answers['status'];
  readonly query: Query;
}
