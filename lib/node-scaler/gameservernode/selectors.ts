/** Label selectors as texts, in the notation of `kubectl --selector`. */

type Labels = Readonly<Record<string, string>>;

const TERM = /^(?:!([A-Za-z0-9][\w./-]*)|([A-Za-z0-9][\w./-]*)(?:\s*(!=|==?)\s*([\w.-]*))?)$/;

/** True if `selector` consists of `label`, `!label`, `label=value` and `label!=value`, with commas between. */
export function isSelector(selector: string): boolean {
  return selector.split(',').every((term) => TERM.test(term.trim()));
}

/** A test of labels against all terms of `selector`, which `isSelector` has accepted. */
export function matcherOf(selector: string): (labels: Labels) => boolean {
  const tests = selector.split(',').map((term): ((labels: Labels) => boolean) => {
    const [, absent, label = '', operator, value] = TERM.exec(term.trim()) ?? [];
    if (absent !== undefined) return (labels) => !Object.hasOwn(labels, absent);
    if (operator === undefined) return (labels) => Object.hasOwn(labels, label);
    return operator === '!=' ? (labels) => labels[label] !== value : (labels) => labels[label] === value;
  });
  return (labels) => tests.every((test) => test(labels));
}

/** The labels that a node of the node group must have, with their values. Undefined if `selector` is not valid. */
export function selectorOf(selector: string | undefined): ReadonlyMap<string, string> | undefined {
  const labels = new Map<string, string>();
  if (selector === undefined) return labels;
  // An empty selector is rejected. A template that left it empty would otherwise select every node of the cluster.
  for (const pair of selector.split(',')) {
    const match = /^\s*([A-Za-z0-9][A-Za-z0-9._/-]*)\s*={1,2}\s*([A-Za-z0-9._-]*)\s*$/.exec(pair);
    const [, label = '', value = ''] = match ?? [];
    if (match === null || labels.has(label)) return undefined;
    labels.set(label, value);
  }
  return labels;
}
