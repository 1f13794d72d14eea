// SPDX-License-Identifier: Apache-2.0
import type { ServiceName } from '../../../base/domain/cluster/entity.ts';
import type { Destination } from '../../../base/domain/evidence/failing-route.ts';
import type { Route } from '../backend-names.ts';

const MAX_NAME = 200;

export const toService = ({ namespace, name }: ServiceName): Destination => ({
  kind: 'route',
  namespace,
  services: [name],
});

/** @param routes those that `name` may mean. If they are of two namespaces, it is neither's. */
export const toRoutes = (routes: readonly Route[], name: string): Destination => {
  const { namespace, rule } = routes[0] ?? {};
  if (!namespace || !rule?.of || routes.some((each) => each.namespace !== namespace))
    return { kind: 'unknown', name: name.slice(0, MAX_NAME) };
  const services = [...new Set(routes.map((each) => each.name))].sort();
  return { kind: 'route', namespace, route: { kind: rule.of.kind, name: rule.of.name }, services };
};

/** Also a key. */
export const destinationText = (to: Destination): string => {
  if (to.kind !== 'route') return to.kind === 'unknown' ? to.name : '';
  const services = to.services.map((name) => name || 'another backend').join(', ');
  return to.route
    ? `${to.route.kind} ${to.namespace}/${to.route.name} (${services})`
    : `Service ${to.namespace}/${services}`;
};
