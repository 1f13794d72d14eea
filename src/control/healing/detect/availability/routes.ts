// SPDX-License-Identifier: Apache-2.0
/** Finds the route that is meant for a workload, and names a Service or a port that does not exist. */
import { AT_ONCE_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { BrokenBackend } from '../../../../kubernetes/cache/route-index.ts';
import type { Evaluation, Finding } from './finding.ts';
import { isPartOf, type ServiceContext, stemOf } from './services.ts';
import type { WithChanges } from './stopped.ts';

/** ingress-nginx accepts that, and most other controllers do not. */
const namesTargetPort = ({ kind, found, port }: BrokenBackend): boolean =>
  kind === 'Ingress' && found?.targetPorts.includes(port) === true;

const isMeant = (backend: BrokenBackend, { workload, pods, recalled }: ServiceContext): boolean => {
  const { found, ledTo, service, name, isOnly } = backend;
  if (service === recalled) return true;
  if (namesTargetPort(backend) && ledTo === undefined) return false;
  const selector = found?.selector ?? ledTo;
  if (selector !== undefined)
    return (
      Object.keys(selector).length > 0 && pods.some(({ facts }) => isPartOf(selector, facts.labels))
    );
  // Charts have paths for components that are turned off, so the name of a route with several says nothing.
  const own = stemOf(workload.ref.name);
  return stemOf(service) === own || (isOnly && name.replace(/-(?:ingress|route)$/, '') === own);
};

export const routeFinding = (backend: BrokenBackend, sinceMs: UnixMs): Finding => {
  const { kind, name, service, port, found } = backend;
  const target = found
    ? `port ${port} of Service ${service}, which has only ${found.ports.slice(0, 8).join(', ')}`
    : `Service ${service}, which does not exist`;
  return {
    reason: 'RouteBackend',
    message: `${kind} ${name} sends requests to ${target}`,
    fix: `correct the backend of the ${kind}, or ${found ? 'the ports of' : 'create'} the Service`,
    command: `describe ${kind.toLowerCase()}/${name}`,
    service,
    sinceMs,
    // It may have been so for months, and must not hide why pods are missing.
    isLatent: true,
    ...(namesTargetPort(backend) && { doubt: 'some ingress controllers accept a targetPort' }),
  };
};

/** An edit has broken the only backend of a route that worked. A deleted Service may be the start of an uninstall. */
const wasMisdirected = (
  backend: BrokenBackend,
  { changesSince }: WithChanges,
  sinceMs: UnixMs,
): boolean =>
  backend.isOnly &&
  !namesTargetPort(backend) &&
  (changesSince?.(sinceMs - AT_ONCE_MS) ?? []).some(({ object, operation }) =>
    object.kind === 'Service'
      ? operation === 'Updated' && backend.found !== undefined && object.name === backend.service
      : backend.ledTo !== undefined && object.kind === backend.kind && object.name === backend.name,
  );

export class RouteWatch {
  #sinceMs: UnixMs | undefined;

  /** Returns a backend that has stayed broken; `pending`: there is only a new one. */
  look(
    served: ServiceContext & WithChanges,
    { nowMs, afterMs, afterChangeMs = Infinity, past }: Evaluation,
  ): Finding | 'pending' | null {
    const broken = served.state.routes
      .brokenIn(served.workload.ref.namespace)
      .find((each) => isMeant(each, served));
    const changedMs =
      broken &&
      past &&
      Math.max(
        past.changedAtMs(broken.kind, broken.name),
        past.changedAtMs('Service', broken.service),
      );
    const sinceMs = this.#sinceMs ?? changedMs ?? nowMs;
    this.#sinceMs = broken && sinceMs;
    if (broken === undefined) return null;
    if (nowMs - sinceMs >= afterChangeMs && wasMisdirected(broken, served, sinceMs))
      return { ...routeFinding(broken, sinceMs), followsChange: true };
    return nowMs - sinceMs < afterMs ? 'pending' : routeFinding(broken, sinceMs);
  }
}
