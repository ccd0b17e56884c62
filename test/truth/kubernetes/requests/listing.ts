import { showing, type Theme, words } from '../conversation.ts';
import { LONG, NODES, node, OWN_ONLY, POOLS, post, remove, TABLE } from '../objects.ts';

interface Item {
  readonly metadata: { readonly name: string };
}

const names = showing(({ items }: { items: readonly Item[] }) => items.map(({ metadata }) => metadata.name));
const fieldsOf = (value: object) => Object.keys(value).sort();

const LABEL_SELECTORS = [
  'of in (a,b)',
  'of notin (a,b)',
  'of!=a',
  '!of',
  'of',
  'of==a',
  'n>98',
  'n<99',
  'of in ()',
  'of in (a',
  'a b=c',
  'a=b c',
  `of=${LONG}`,
];

/** Nodes can be selected by their name and by `spec.unschedulable` alone. */
const FIELD_SELECTORS = ['metadata.name=contract-a', 'spec.unschedulable=true', 'spec.providerID=x', 'nonsense'];

const BAD_OPTIONS: Readonly<Record<string, string>> = {
  'a continue token that is none': 'limit=2&continue=nonsense',
  'a limit that is no number': 'limit=many',
  'a version that is no number': 'resourceVersion=abc',
  'exactly no version': 'resourceVersionMatch=Exact',
  'exactly version 0': 'resourceVersionMatch=Exact&resourceVersion=0',
  'an unknown match of versions': 'resourceVersionMatch=Roughly&resourceVersion=1',
  'a version that does not exist yet': 'resourceVersion=99999999',
  'initial events': 'sendInitialEvents=true',
};

export const listing: Theme = {
  name: 'listing nodes',
  async play({ ask, prepare }) {
    for (const letter of ['a', 'b', 'c', 'd', 'e']) {
      const labels = { contract: 'yes', of: letter, n: String(letter.charCodeAt(0)) };
      await prepare(post(NODES, node(`contract-${letter}`, { labels }, letter === 'e' ? { unschedulable: true } : {})));
    }
    const own = `${NODES}?${OWN_ONLY}`;
    await ask(
      'has the form of lists',
      { path: own },
      showing(({ kind, apiVersion, metadata, items }) => {
        return { kind, apiVersion, metadata: fieldsOf(metadata), hasKinds: 'kind' in items[0] };
      }),
    );
    await ask('without a result', { path: `${NODES}?labelSelector=contract%3Dno` }, names);
    for (const selector of LABEL_SELECTORS) {
      const path = `${NODES}?labelSelector=${encodeURIComponent(`contract=yes,${selector}`)}`;
      await ask(`with the labels ${selector.slice(0, 20)}`, { path }, names);
    }
    for (const selector of FIELD_SELECTORS) {
      await ask(`with the fields ${selector}`, { path: `${own}&fieldSelector=${encodeURIComponent(selector)}` }, names);
    }
    await ask('with the fields of pools', { path: `${POOLS}?fieldSelector=spec.replicas%3D3` }, words);
    for (const [name, options] of Object.entries(BAD_OPTIONS)) await ask(`with ${name}`, { path: `${own}&${options}` });
    await ask('with an unknown option', { path: `${own}&nothing=1` }, names);
    await ask(
      'as a table',
      { path: `${own}&limit=1`, accept: TABLE },
      showing(({ kind, metadata, rows: [row] }) => [kind, fieldsOf(metadata), fieldsOf(row), row.object.kind]),
    );
  },
};

export const paging: Theme = {
  name: 'listing nodes in pages',
  async play({ ask, prepare }) {
    for (const name of ['a', 'b', 'c', 'd', 'e']) await prepare(post(NODES, node(`contract-${name}`)));
    const own = `${NODES}?${OWN_ONLY}`;
    const after = (token: string) => `${own}&limit=2&continue=${encodeURIComponent(token)}`;
    const { body: first } = await ask(
      'begins with a token',
      { path: `${own}&limit=2` },
      showing(({ items, metadata }) => [items.length, typeof metadata.continue, metadata.remainingItemCount]),
    );
    const { resourceVersion, continue: token } = first.metadata;
    await prepare(remove(`${NODES}/contract-d`));
    await prepare(post(NODES, node('contract-d2')));
    const page = showing(({ items, metadata }) => ({
      names: items.map((item: Item) => item.metadata.name),
      isSameState: metadata.resourceVersion === resourceVersion,
      more: metadata.continue !== undefined,
    }));
    const { body: second } = await ask('goes on in the same state', { path: after(token) }, page);
    await ask('ends in the same state', { path: after(second.metadata.continue) }, page);
    await ask('goes on with another selector', { path: after(token).replace(OWN_ONLY, 'labelSelector=of%3De') }, page);
    await ask('goes on with another kind', { path: after(token).replace(NODES, POOLS) });
    await ask('goes on with a version', { path: `${after(token)}&resourceVersion=5` });
    await ask('of any version is not done', { path: `${own}&limit=2&resourceVersion=0` }, page);
    await ask('below 0 is not done', { path: `${own}&limit=-1` }, names);
    await ask(
      'without a selector counts the rest',
      { path: `${NODES}?limit=2` },
      showing(({ metadata }) => metadata.remainingItemCount),
    );
    await ask(
      'ends with an empty token for pools',
      { path: POOLS },
      showing(({ items, metadata }) => ({ items, continue: metadata.continue })),
    );
  },
};
