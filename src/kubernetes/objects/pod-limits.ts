// SPDX-License-Identifier: Apache-2.0
/** How the containers of a pod fare with their limits. Most pods have neither field. */
import { parseQuantity } from '../../base/domain/text/quantity-text.ts';
import { at, textAt, timeAt } from './raw-json.ts';

type Containers = readonly { readonly spec: unknown; readonly status: unknown }[];

export const pendingLimitsOf = (containers: Containers) => {
  const entries = containers.flatMap(({ spec, status }) =>
    ['memory', 'cpu'].flatMap((resource) => {
      const wanted = textAt(spec, 'resources', 'limits', resource);
      const actual = textAt(status, 'resources', 'limits', resource);
      const amount = actual === '' || actual === wanted ? null : parseQuantity(wanted);
      return amount === null ? [] : [[`${textAt(spec, 'name')}/${resource}`, amount] as const];
    }),
  );
  return entries.length > 0 && { pendingLimits: Object.fromEntries(entries) };
};

export const oomRunsOf = (containers: Containers) => {
  const entries = containers.flatMap(({ status }) => {
    const end = at(status, 'state', 'terminated') ?? at(status, 'lastState', 'terminated');
    if (at(end, 'reason') !== 'OOMKilled') return [];
    // A container that is killed while it is created has started in 1970.
    const [fromMs, toMs] = [timeAt(end, 'startedAt'), timeAt(end, 'finishedAt')];
    return fromMs && toMs ? [[textAt(status, 'name'), toMs - fromMs] as const] : [];
  });
  return entries.length > 0 && { oomRunsMs: Object.fromEntries(entries) };
};
