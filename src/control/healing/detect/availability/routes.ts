// SPDX-License-Identifier: Apache-2.0
/**
 * Finds a route (Ingress or HTTPRoute) that is meant for a workload, but names a Service or a port that does not
 * exist, or was pointed at a Service that selects no pod.
 */

import { AT_ONCE_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { BrokenBackend } from '../../../../kubernetes/cache/route-index.ts';
import { serviceOf } from '../platform/backends.ts';
import type { Evaluation, Finding } from './finding.ts';
import { isPartOf, leadsElsewhere, pairsOf, type ServiceContext, stemOf } from './services.ts';
import type { WithChanges } from './stopped.ts';

type Labels = Readonly<Record<string, string>>;
/** `selector` is set if Service and port exist, but no pod has these labels. */
type DeadBackend = BrokenBackend & { readonly selector?: Labels };

const selects = (selector: Labels, labels: Labels): boolean =>
  Object.keys(selector).length > 0 && isPartOf(selector, labels);

/**
 * The Ingress names the Service's targetPort instead of its port. ingress-nginx accepts that; most controllers do
 * not.
 */
const namesTargetPort = ({ kind, found, port }: BrokenBackend): boolean =>
  kind === 'Ingress' && found?.targetPorts.includes(port) === true;

/**
 * Returns whether a broken backend was meant to lead to this workload. The surest sign decides: an open Incident, then
 * the selector that the Service has or had, and only then a similar name.
 */
const isMeantForWorkload = (
  backend: BrokenBackend,
  { workload, pods, recalled }: ServiceContext,
): boolean => {
  const { found: existingService, ledTo: previousSelector, service, name, isOnly } = backend;
  const isNamedInIncident = service === recalled;
  if (isNamedInIncident) return true;
  // No edit has broken this backend, so it has probably always named the targetPort, with a controller that accepts it.
  if (namesTargetPort(backend) && previousSelector === undefined) return false;
  const selector = existingService?.selector ?? previousSelector;
  if (selector !== undefined) return pods.some(({ facts }) => selects(selector, facts.labels));
  const workloadStem = stemOf(workload.ref.name);
  if (stemOf(service) === workloadStem) return true;
  // Last, try the route's own name. A route with several backends does not count: charts often keep paths for
  // components that are turned off.
  return isOnly && name.replace(/-(?:ingress|route)$/, '') === workloadStem;
};

const faultOf = ({ service, port, found, selector }: DeadBackend) => {
  if (selector)
    return {
      target: `Service ${service}, which selects no pod: none has ${pairsOf(selector).join(',')}`,
      cure: 'the selector of',
    };
  if (!found) return { target: `Service ${service}, which does not exist`, cure: 'create' };
  return {
    target: `port ${port} of Service ${service}, which has only ${found.ports.slice(0, 8).join(', ')}`,
    cure: 'the ports of',
  };
};

export const routeFinding = (backend: DeadBackend, sinceMs: UnixMs): Finding => {
  const { kind, name, service } = backend;
  const { target, cure } = faultOf(backend);
  return {
    reason: 'RouteBackend',
    message: `${kind} ${name} sends requests to ${target}`,
    fix: `correct the backend of the ${kind}, or ${cure} the Service`,
    command: `describe ${kind.toLowerCase()}/${name}`,
    service,
    sinceMs,
    // The route may have been broken for months, and must not hide why pods are missing.
    isLatent: true,
    ...(namesTargetPort(backend) && { doubt: 'some ingress controllers accept a targetPort' }),
  };
};

/**
 * Returns whether a recent edit, of the Service or of the route, has broken the route's only backend. A deleted Service
 * does not count, because it may be the start of an uninstall.
 */
const wasMisdirected = (
  backend: BrokenBackend,
  { changesSince }: WithChanges,
  sinceMs: UnixMs,
): boolean => {
  if (!backend.isOnly || namesTargetPort(backend)) return false;
  const changes = changesSince?.(sinceMs - AT_ONCE_MS) ?? [];
  const serviceExists = backend.found !== undefined;
  const hasWorked = backend.ledTo !== undefined;
  return changes.some(({ object, operation }) => {
    if (object.kind === 'Service')
      return serviceExists && operation === 'Updated' && object.name === backend.service;
    return hasWorked && object.kind === backend.kind && object.name === backend.name;
  });
};

/**
 * Finds a backend that led to the workload's pods before an edit, and whose Service now selects none. Other empty
 * Services are normal: charts keep routes to components that are turned off.
 */
const emptyBackendOf = (context: ServiceContext): DeadBackend | undefined => {
  const { state, workload, pods, recalled } = context;
  const { namespace } = workload.ref;
  const ledHere = ({ service, ledTo }: Pick<BrokenBackend, 'service' | 'ledTo'>): boolean =>
    pods.some(({ facts }) => service === recalled || (ledTo && selects(ledTo, facts.labels)));
  for (const { kind, name, backends } of state.routes.in(namespace))
    for (const backend of backends.filter(ledHere)) {
      const service = serviceOf(state, namespace, backend.service);
      if (service && !leadsElsewhere(service, context)) {
        const isOnly = backends.length === 1;
        return { ...backend, kind, name, isOnly, found: undefined, selector: service.selector };
      }
    }
  return undefined;
};

export class RouteWatch {
  #sinceMs: UnixMs | undefined;

  /**
   * Returns a backend that has stayed broken; `pending`: there is one, but it has not lasted yet. It remembers when it
   * first saw the backend broken.
   */
  look(
    context: ServiceContext & WithChanges,
    { nowMs, afterMs, afterChangeMs = Infinity, past }: Evaluation,
  ): Finding | 'pending' | null {
    const broken =
      context.state.routes
        .brokenIn(context.workload.ref.namespace)
        .find((each) => isMeantForWorkload(each, context)) ?? emptyBackendOf(context);
    if (broken === undefined) {
      this.#sinceMs = undefined;
      return null;
    }
    // A scan has no earlier round, so it dates the fault by the last change of the route or the Service.
    const changedMs =
      past &&
      Math.max(
        past.changedAtMs(broken.kind, broken.name),
        past.changedAtMs('Service', broken.service),
      );
    const sinceMs = this.#sinceMs ?? changedMs ?? nowMs;
    this.#sinceMs = sinceMs;
    if (nowMs - sinceMs >= afterChangeMs && wasMisdirected(broken, context, sinceMs))
      return { ...routeFinding(broken, sinceMs), followsChange: true };
    return nowMs - sinceMs < afterMs ? 'pending' : routeFinding(broken, sinceMs);
  }
}
