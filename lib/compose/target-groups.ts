import type { TemplateInput } from '../model/template.ts';
import type { Field } from './field.ts';

type Ports = Pick<TemplateInput, 'ports' | 'chosenPorts'>;

/** `x-berth.target_groups`. An entry may leave out its port if the service publishes only one. */
export function targetGroupsOf(field: Field, { ports = [], chosenPorts = [] }: Ports): TemplateInput['targetGroups'] {
  const published = [...new Set([...ports, ...chosenPorts].map(({ target }) => target))];
  const groups = field.items().flatMap((item) => {
    const entry = item.isMap ? item.fields('arn', 'port') : undefined;
    const arn = (entry?.arn.required() ?? item).as('the ARN of a target group', (text) => text || undefined);
    const port = entry?.port.isThere ? entry.port.integer() : onlyPort(item, published);
    return arn === undefined || port === undefined ? [] : { arn, port };
  });
  return groups.length > 0 ? groups : undefined;
}

function onlyPort(item: Field, published: readonly number[]): number | undefined {
  if (published.length === 1) return published[0];
  return item.refuse(
    published.length === 0
      ? 'the service publishes no port for the load balancer: add one, as in ports: ["80"]'
      : `the service publishes several ports: add \`port\` with one of ${published.join(', ')}`,
  );
}
