import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Answers } from '../../lib/console/questions.ts';
import { useAnswer } from '../answers.ts';
import { clock, inLocalTime } from '../format.ts';
import { Facts, Loaded, NodeLink } from '../parts/basics.tsx';
import { Table } from '../parts/table.tsx';

/** The definition, endpoints and releases of a service, as `berth service show` has them. */
export function Overview({ pool, service }: { readonly pool: string; readonly service: string }): VNode {
  const [commands, setCommands] = useState(false);
  const answer = useAnswer('overview', { pool, service, commands: commands ? 'yes' : undefined });
  return (
    <>
      <h2>Definition</h2>
      <p>
        <button type="button" class="small" onClick={() => setCommands(!commands)}>
          {commands ? 'Hide' : 'Show'} commands
        </button>
      </p>
      <Loaded answer={answer}>{(overview) => <Parts pool={pool} overview={overview} />}</Loaded>
    </>
  );
}

function Parts({ pool, overview }: { readonly pool: string; readonly overview: Answers['overview'] }): VNode {
  const { facts, endpoints, releases, rollbackSays } = overview;
  return (
    <>
      <Facts facts={facts.map(([name, text]) => [name, name === 'changed' ? inLocalTime(text) : text])} />
      <h2>Endpoints</h2>
      <Table
        label="Endpoints"
        rows={endpoints}
        keyOf={({ slot, taskId, port, protocol }) => `${slot} ${taskId} ${port} ${protocol}`}
        empty="No task with a published port is running."
        columns={{
          Endpoint: ({ address, port }) => <code>{`${address.includes(':') ? `[${address}]` : address}:${port}`}</code>,
          Target: ({ target, protocol }) => `${target}/${protocol}`,
          Slot: ({ slot }) => <span class="name">{slot}</span>,
          Node: ({ nodeId }) => <NodeLink pool={pool} node={nodeId} />,
        }}
      />
      <h2>Releases</h2>
      <Table
        label="Releases"
        rows={releases}
        keyOf={({ role }) => role}
        empty=""
        columns={{
          Release: ({ role }) => role,
          Template: ({ template }) => <code>{template.slice(0, 12)}</code>,
          Time: ({ at }) => at && clock(at),
          By: ({ caller }) => caller,
          Outcome: ({ outcome }) => outcome,
          Image: ({ image }) => image,
          Digest: ({ digest }) => digest && <code title={digest}>{digest.slice(0, 19)}</code>,
        }}
      />
      {rollbackSays.map((line) => (
        <p key={line}>{line}</p>
      ))}
    </>
  );
}
