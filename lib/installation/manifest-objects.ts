import { parseAllDocuments } from 'yaml';

/**
 * The objects of a text with several YAML documents. It has a file of its own so that it can be loaded late: in the
 * bundled command, `import('yaml')` has no named exports.
 */
export function objectsIn(text: string): unknown[] {
  return parseAllDocuments(text).map((document) => document.toJS());
}
