// SPDX-License-Identifier: Apache-2.0
/**
 * Lists the risks of restoring routes, autoscalers and other settings, none of which goes back without approval. The
 * texts name hosts, Services and annotations, but no path or value, which may be a token.
 */

import { isDeepStrictEqual } from 'node:util';
import {
  because,
  type Clause,
  type Clauses,
  named,
} from '../../../../../base/domain/actions/approval-case.ts';
import { HPA, isRoute } from '../../../../../base/domain/cluster/restorable-kinds.ts';
import { isDuring } from '../../../../../base/domain/diagnosis/deploy.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import { isNoise } from '../../../../../kubernetes/objects/changes/metadata.ts';
import { at, listAt, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { nameList } from '../../../../safety/object-names.ts';
import type { ActionFacts } from '../../../execute/action.ts';
import { isInternalService } from './adapters.ts';
import { isLastApplied, type ObjectEdit, withValues } from './edits.ts';

/** An object as it is now, and as the undo would leave it; `null` where it does not exist. */
interface Versions {
  readonly now: unknown;
  readonly after: unknown;
}

/** A host and path that a route serves. */
interface Endpoint {
  readonly host: string;
  readonly match: string;
  readonly filters: readonly unknown[];
  /** The names of those that get its requests. */
  readonly backends: readonly string[];
  readonly ports: readonly unknown[];
}

const ANY_HOST = 'any host';

const ingressEndpoint = (host: string, match: string, backend: unknown): Endpoint => ({
  host: host || ANY_HOST,
  match,
  filters: [],
  backends: [textAt(backend, 'service', 'name') || textAt(backend, 'resource', 'name')],
  ports: [at(backend, 'service', 'port')],
});

const ingressEndpoints = (route: unknown): readonly Endpoint[] => [
  ...listAt(route, 'spec', 'rules').flatMap((rule) =>
    listAt(rule, 'http', 'paths').map((path) => {
      const match = JSON.stringify([at(path, 'path'), at(path, 'pathType')]);
      return ingressEndpoint(textAt(rule, 'host'), match, at(path, 'backend'));
    }),
  ),
  ...[at(route, 'spec', 'defaultBackend')]
    .filter(Boolean)
    .map((each) => ingressEndpoint('', '', each)),
];

/** A route without hostnames serves any host, and a rule without matches any request. */
const orAll = (items: readonly unknown[]) => (items.length > 0 ? items : [ANY_HOST]);

const httpRouteEndpoints = (route: unknown): readonly Endpoint[] =>
  listAt(route, 'spec', 'rules').flatMap((rule) => {
    const filters = [rule, ...listAt(rule, 'backendRefs')].flatMap((each) =>
      listAt(each, 'filters'),
    );
    const backends = listAt(rule, 'backendRefs')
      .filter((each) => at(each, 'weight') !== 0)
      .map((each) => [at(each, 'namespace'), at(each, 'name')].filter(Boolean).join('/'));
    return orAll(listAt(route, 'spec', 'hostnames')).flatMap((host) =>
      orAll(listAt(rule, 'matches')).map((match) => ({
        host: String(host),
        match: JSON.stringify(match),
        filters,
        backends,
        ports: listAt(rule, 'backendRefs').map((each) => at(each, 'port')),
      })),
    );
  });

/** Returns the items of `some` that `others` does not have. */
const missingIn = <T>(others: readonly unknown[], some: readonly T[]): readonly T[] =>
  some.filter((each) => !others.some((other) => isDeepStrictEqual(other, each)));

const hostsOf = (endpoints: readonly Endpoint[]): string =>
  nameList(endpoints.map(({ host }) => host));

const tlsHostsOf = (route: unknown): readonly unknown[] =>
  listAt(route, 'spec', 'tls').flatMap((each) => orAll(listAt(each, 'hosts')));

/** What a restored object does to access. `opens` is certain, and `mayOpen` names what cannot be judged. */
interface Exposure {
  readonly opens: readonly (string | false)[];
  readonly mayOpen: readonly (string | false)[];
}

/** Lists the keys of a map in which the versions differ; none if the object is created or deleted. */
const differingIn = ({ now, after }: Versions, ...path: readonly string[]): readonly string[] =>
  Object.keys({ ...Object(at(now, ...path)), ...Object(at(after, ...path)) }).filter(
    (key) => now && after && !isDeepStrictEqual(at(now, ...path, key), at(after, ...path, key)),
  );

const ofRoute = (kind: string, versions: Versions): Exposure => {
  const { now, after } = versions;
  const endpointsOf = kind === 'Ingress' ? ingressEndpoints : httpRouteEndpoints;
  const [present, restored] = [endpointsOf(now), endpointsOf(after)];
  const twinIn = (all: readonly Endpoint[], { host, match }: Endpoint) =>
    all.find((each) => each.host === host && each.match === match);
  const published = restored.filter((each) => {
    const twin = twinIn(present, each);
    return !twin || (twin.backends.length === 0 && each.backends.length > 0);
  });
  // A removed path may have denied or redirected requests that a wider one now serves.
  const removed = present.filter((each) => !twinIn(restored, each));
  const lost = <Part extends 'filters' | 'backends' | 'ports'>(part: Part, each: Endpoint) =>
    missingIn<Endpoint[Part][number]>((twinIn(restored, each) ?? each)[part], each[part]);
  const unfiltered = present.filter((each) => lost('filters', each).length > 0);
  // The present backend of a path may be a proxy that checks logins, or a maintenance page.
  const bypassed = present.flatMap((each) => lost('backends', each));
  const reached = present
    .filter((each) => lost('backends', each).length > 0)
    .flatMap((each) => twinIn(restored, each)?.backends ?? []);
  // So may the present port be that of a sidecar.
  const moved = present.filter(
    (each) => lost('backends', each).length === 0 && lost('ports', each).length > 0,
  );
  const withoutTls = after ? missingIn(tlsHostsOf(after), tlsHostsOf(now)) : [];
  return {
    opens: [
      published.length > 0 && `publish a host or path again (${hostsOf(published)})`,
      withoutTls.length > 0 && `lose TLS (${nameList(withoutTls.map(String))})`,
      unfiltered.length > 0 && `lose or change filters (${hostsOf(unfiltered)})`,
    ],
    mayOpen: [
      removed.length > 0 && `lose a path (${hostsOf(removed)})`,
      differingIn(versions, 'spec').some((each) => /^(ingressClassName|parentRefs)$/.test(each)) &&
        'move to another gateway',
      moved.length > 0 && `use the previous port of its backend again (${hostsOf(moved)})`,
      bypassed.length > 0 &&
        `send requests to Service ${nameList(reached) || '(none)'} again, and bypass ${nameList(bypassed)}`,
    ],
  };
};

const ofService = (versions: Versions): Exposure => {
  const { now, after } = versions;
  if (isInternalService(after)) return { opens: [], mayOpen: [] };
  if (isInternalService(now))
    return { opens: ['be reachable from outside the cluster again'], mayOpen: [] };
  // Going back from a wrong selector or port lets nobody else in, unless there are more ports afterwards.
  const addsPort = listAt(after, 'spec', 'ports').length > listAt(now, 'spec', 'ports').length;
  const changed = differingIn(versions, 'spec')
    .filter((field) => field !== 'selector' && (addsPort || field !== 'ports'))
    .map((field) => `spec.${field}`);
  return { opens: [], mayOpen: [changed.length > 0 && `get its previous ${nameList(changed)}`] };
};

/** Proxies and load balancers take logins, allowlists, rate limits and middleware from annotations and labels. */
const restoredMarks = (versions: Versions): string | false => {
  const keys = ['labels', 'annotations']
    .flatMap((part) => differingIn(versions, 'metadata', part))
    .filter((key) => !isNoise(key));
  return keys.length > 0 && `get the previous state of ${nameList(keys)}`;
};

const versionsOf = (edit: ObjectEdit, now: unknown): Versions => ({
  now,
  after: edit.manifest ?? withValues(now, edit.fields, 'healthy'),
});

/** Warns that a restored route or Service publishes something again, or may loosen access. This is said first. */
export const accessWarnings = (kind: string, name: string, versions: Versions): Clauses => {
  if (kind !== 'Service' && !isRoute(kind)) return [];
  const exposure = isRoute(kind) ? ofRoute(kind, versions) : ofService(versions);
  const opens = exposure.opens.filter(Boolean).join(' and ');
  const mayOpen = [...exposure.mayOpen, restoredMarks(versions)].filter(Boolean).join(' and ');
  return [
    because('OpensAccess', opens && `the undo opens access: ${kind} ${name} would ${opens}`),
    because(
      'OpensAccess',
      mayOpen && `the undo may loosen access: ${kind} ${name} would ${mayOpen}`,
    ),
  ];
};

/** @param live `null` if the object was deleted */
export const exposureWarnings = (edit: ObjectEdit, live: unknown): Clauses =>
  accessWarnings(edit.object.kind, edit.object.name, versionsOf(edit, live));

/** Warns of the routes that the approver's `helm` takes back, and that cannot be compared with a healthy version. */
export const unknownExposure = ({ revert, deploy }: ActionFacts): Clause | null => {
  const span = revert?.helm && revert.deploy;
  if (!span) return null;
  const names = (deploy?.changes ?? [])
    .filter((each) => each.kind === 'Route' && isDuring(each, span))
    .filter(({ object }) => revert.edits.every((edit) => keyOf(edit.object) !== keyOf(object)))
    .map(({ object }) => `${object.kind} ${object.name}`);
  return because(
    'OpensAccess',
    names.length > 0 &&
      `the undo may loosen access: ${nameList(names)} would go back too, so check it in the preview`,
  );
};

/** Matches the fields that a waived revert may write without approval. */
const WAIVABLE_FIELD = /^(data|binaryData|spec\.(template|replicas|selector|ports))(\.|$)/;

/** Gives the reason to ask for any other field, and warns of those that stop pods. */
export const settingsWarnings = (edit: ObjectEdit, live: unknown): Clauses => {
  const { kind, name } = edit.object;
  const { now, after } = versionsOf(edit, live);
  const isWaivable =
    !isRoute(kind) &&
    edit.fields.every((each) => isLastApplied(each) || WAIVABLE_FIELD.test(each.path.join('.')));
  const isLowered = (field: string): boolean =>
    Number(at(after, 'spec', field)) < Number(at(now, 'spec', field));
  const stopsAllPods = (workload: unknown) =>
    at(workload, 'spec', 'strategy', 'type') === 'Recreate';
  return [
    !isWaivable && named('OtherSettings'),
    because(
      'ServiceGap',
      kind === HPA &&
        ['minReplicas', 'maxReplicas'].some(isLowered) &&
        `${kind} ${name} gets lower bounds, and may remove pods`,
    ),
    because(
      'ServiceGap',
      stopsAllPods(after) &&
        !stopsAllPods(now) &&
        `${name} gets the strategy Recreate back, which stops all pods before it starts new ones`,
    ),
  ];
};
