// SPDX-License-Identifier: Apache-2.0
/**
 * Holds Homeostat back, and lets it go again. What says so stands on the objects concerned, where the operator and
 * everybody else find it; so it also works while the operator is away.
 */

import { FREEZE } from '../base/domain/cluster/marks.ts';
import { holders } from '../console/views/policy-state.ts';
import {
  BUILT_IN,
  type KubeObject,
  objectPath,
  type ResourceType,
} from '../kubernetes/client/resource.ts';
import { at } from '../kubernetes/objects/raw-json.ts';
import { type Cluster, whoAmI } from './cluster.ts';
import { DEFAULT_PLACE } from './defaults.ts';
import { EXIT, Failure } from './exit.ts';
import { KINDS } from './kinds.ts';
import { objectSaid } from './said.ts';
import type { Asked } from './subcommand.ts';

/** Longest entry of `spec.pauseRequests`. */
const MAX_ENTRY = 253;

const KIND_NAMES: Readonly<Record<string, ResourceType>> = {
  policy: KINDS.policies,
  policies: KINDS.policies,
  healingpolicy: KINDS.policies,
  healingpolicies: KINDS.policies,
  hpol: KINDS.policies,
  clusterpolicy: KINDS.clusterPolicies,
  clusterhealingpolicy: KINDS.clusterPolicies,
  clusterhealingpolicies: KINDS.clusterPolicies,
  chpol: KINDS.clusterPolicies,
  namespace: BUILT_IN.namespaces,
  namespaces: BUILT_IN.namespaces,
  ns: BUILT_IN.namespaces,
};

/** What is held back: one object on which that is written. */
export interface Held {
  readonly type: ResourceType;
  readonly object: KubeObject;
  /** For people: `everything`, `the namespace shop`. */
  readonly text: string;
}

/** Finds what is meant by `policy/NAME`, `namespace/NAME` or `-A`. @throws Failure */
export const findHeld = async (cluster: Cluster, asked: Asked): Promise<Held> => {
  const place = String(asked.options['operator'] ?? DEFAULT_PLACE);
  const said = asked.allNamespaces ? `namespace/${place}` : objectSaid(asked.args);
  const [kind = '', name = ''] = said.split('/');
  const type = Object.hasOwn(KIND_NAMES, kind) ? KIND_NAMES[kind] : undefined;
  if (type === undefined || name === '' || (asked.allNamespaces && asked.args.length > 0)) {
    throw new Failure(EXIT.usage, 'specify policy/NAME, namespace/NAME, or -A for everything');
  }
  const { namespace } = cluster;
  const object = await cluster.get(type, type.namespaced ? { namespace, name } : { name });
  const where = type.namespaced ? ` in ${namespace}` : '';
  if (object === null) throw new Failure(EXIT.finding, `${kind} ${name} not found${where}`);
  const text = asked.allNamespaces ? 'everything' : `the ${kind} ${name}${where}`;
  return { type, object, text };
};

/** What holds it back besides, which does not end with its own pause; each a sentence with the way out. */
export const otherHolds = async (
  cluster: Cluster,
  { type, object }: Held,
  { program, options }: Asked,
): Promise<readonly string[]> => {
  const place = String(options['operator'] ?? DEFAULT_PLACE);
  const { name, namespace } = object.metadata;
  const { items } = await cluster.list({ type: BUILT_IN.namespaces });
  const frozen = items.flatMap((each) => {
    const where = each.metadata.name;
    const isItself = type === BUILT_IN.namespaces && where === name;
    if (isItself || (where !== place && where !== namespace)) return [];
    const [what, way] =
      where === place ? ['everything', '-A'] : [`the namespace ${where}`, `namespace/${where}`];
    return holders({ type: BUILT_IN.namespaces, object: each }).map(
      (by) => `${what} is paused (${by}): ${program} resume ${way}`,
    );
  });
  const isSuspended = at(object, 'spec', 'suspend') === true;
  return isSuspended
    ? [...frozen, "its `spec.suspend` is true: set it to false in the policy's manifest"]
    : frozen;
};

const patch = async (cluster: Cluster, { type, object }: Held, body: object): Promise<void> => {
  const { name, namespace } = object.metadata;
  await cluster.request({
    method: 'PATCH',
    path: objectPath(type, { namespace, name }),
    // A server-side apply leaves what another manager wrote, and Flux takes over only what kubectl did.
    query: { fieldManager: 'homeostat-cli' },
    contentType: Array.isArray(body)
      ? 'application/json-patch+json'
      : 'application/merge-patch+json',
    body,
  });
};

const freeze = (cluster: Cluster, held: Held, entries: readonly string[]): Promise<void> => {
  const { resourceVersion } = held.object.metadata;
  const annotations = { [FREEZE]: entries.join('; ') || null };
  return patch(cluster, held, { metadata: { resourceVersion, annotations } });
};

/** Adds one pause. Of a policy it demands no version: the operator writes its status at any time. @throws ApiError */
export const addHolder = async (cluster: Cluster, held: Held, entry: string): Promise<void> => {
  if (holders(held).includes(entry)) return;
  if (held.type === BUILT_IN.namespaces) return freeze(cluster, held, [...holders(held), entry]);
  return patch(cluster, held, [{ op: 'add', path: '/spec/pauseRequests/-', value: entry }]);
};

/** Ends these pauses and no others. @throws ApiError when somebody else has changed them meanwhile */
export const removeHolders = (
  cluster: Cluster,
  held: Held,
  entries: readonly string[],
): Promise<void> => {
  const all = holders(held);
  if (held.type === BUILT_IN.namespaces) {
    return freeze(
      cluster,
      held,
      all.filter((each) => !entries.includes(each)),
    );
  }
  const steps = [...all.entries()].toReversed().flatMap(([index, value]) => {
    const path = `/spec/pauseRequests/${index}`;
    return entries.includes(value)
      ? [
          { op: 'test', path, value },
          { op: 'remove', path },
        ]
      : [];
  });
  return patch(cluster, held, steps);
};

/** Entries of a policy that are not as {@link entryOf} writes them: those of a file, or of another tool. */
export const foreignHolders = (held: Held): readonly string[] =>
  held.type === BUILT_IN.namespaces
    ? []
    : holders(held).filter((entry) => !/, \d{4}-\d\d-\d\dT\d\d:\d\dZ(: |$)/.test(entry));

/** Warns where the file of a client-side apply sets the field, and so replaces all of it; empty: it does not. */
export const applyWarning = ({ type, object }: Held): string => {
  const field = type === BUILT_IN.namespaces ? FREEZE : 'pauseRequests';
  const applied = object.metadata.annotations?.['kubectl.kubernetes.io/last-applied-configuration'];
  return applied?.includes(`"${field}":`) === true
    ? `Its manifest sets \`${field}\`, so the next apply may end this pause: add the pause to the manifest too`
    : '';
};

/** Writes who asks for a pause, since when and why, as others will read it. */
export const entryOf = async (cluster: Cluster, { options, now }: Asked): Promise<string> => {
  const since = `${new Date(now).toISOString().slice(0, 16)}Z`;
  const { reason } = options;
  const why = typeof reason === 'string' ? `: ${reason}` : '';
  return `${await whoAmI(cluster)}, ${since}${why}`.slice(0, MAX_ENTRY);
};
