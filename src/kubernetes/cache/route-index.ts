// SPDX-License-Identifier: Apache-2.0
/** Finds the backends of routes that do not exist, and remembers where their requests went before. */
import type { RouteRule, ServiceDelta } from '../../base/domain/cluster/entity.ts';
import { at, listAt, textAt, textsAt } from '../objects/raw-json.ts';
import { type Backend, backendKey, backendsOf } from '../objects/route-backends.ts';
import { rulesOf } from '../objects/route-rules.ts';
import { ObjectStore } from './object-store.ts';

type Labels = Readonly<Record<string, string>>;

interface Route {
  readonly kind: string;
  readonly name: string;
  readonly rules: readonly RouteRule[];
  /** `ledTo`: the selector of its Service before that was deleted, or of the backend that it replaced. */
  readonly backends: readonly (Backend & { ledTo?: Labels | undefined })[];
}

interface Service {
  readonly selector: Labels;
  /** Numbers and names. Empty: any port will do. */
  readonly ports: readonly unknown[];
  readonly targetPorts: readonly unknown[];
}

export interface BrokenBackend extends Backend, Pick<Route, 'kind' | 'name'> {
  /** The Service, if only the port is missing. */
  readonly found: Service | undefined;
  readonly ledTo?: Labels | undefined;
  /** The route has no other backend. */
  readonly isOnly: boolean;
}

const serviceOf = (raw: object): Service => {
  const ports = textAt(raw, 'spec', 'type') === 'ExternalName' ? [] : listAt(raw, 'spec', 'ports');
  return {
    selector: textsAt(raw, 'spec', 'selector'),
    ports: ports.flatMap((each) => [at(each, 'port'), at(each, 'name')]).filter(Boolean),
    targetPorts: ports.map((each) => at(each, 'targetPort')),
  };
};

export class RouteIndex {
  readonly #routes = new ObjectStore<Route>();
  readonly #services = new ObjectStore<Service>();
  /** By namespace, until one of its routes or Services changes. */
  readonly #broken = new Map<string, readonly BrokenBackend[]>();
  readonly #changed = new Set<string>();

  seeService(namespace: string, name: string, raw: object | null): void {
    const before = this.#services.set(namespace, name, raw && serviceOf(raw));
    this.#broken.delete(namespace);
    if (raw !== null || before === undefined) return;
    for (const each of this.#routes.list(namespace).flatMap(({ backends }) => backends))
      if (each.service === name) each.ledTo = before.selector;
  }

  seeRoute(kind: string, namespace: string, name: string, raw: object | null): void {
    const key = `${kind}/${name}`;
    const before = this.#routes.get(namespace, key)?.backends ?? [];
    const now = raw === null ? [] : backendsOf(raw).backends;
    const keys = new Set(now.map(backendKey));
    const replaced = before.find((each) => !keys.has(backendKey(each)));
    const ledTo =
      replaced && (this.#services.get(namespace, replaced.service)?.selector ?? replaced.ledTo);
    const backends = now.map(
      (each) => before.find((old) => backendKey(old) === backendKey(each)) ?? { ...each, ledTo },
    );
    this.#routes.set(namespace, key, raw && { kind, name, backends, rules: rulesOf(raw) });
    this.#changed.add(namespace);
    this.#broken.delete(namespace);
  }

  /** The rules of the namespaces whose routes have changed since the last call. */
  takeChanges(): readonly ServiceDelta[] {
    const namespaces = [...this.#changed];
    this.#changed.clear();
    return namespaces.map((namespace) => ({
      kind: 'routes',
      namespace,
      rules: this.in(namespace).flatMap(({ rules }) => rules),
    }));
  }

  in(namespace: string): readonly Route[] {
    return this.#routes.list(namespace);
  }

  /** Also one without a selector. */
  hasService(namespace: string, name: string): boolean {
    return this.#services.get(namespace, name) !== undefined;
  }

  /** The numbers and names of a Service's own ports. */
  portsOf(namespace: string, name: string): readonly unknown[] {
    return this.#services.get(namespace, name)?.ports ?? [];
  }

  brokenIn(namespace: string): readonly BrokenBackend[] {
    const routes = this.#routes.list(namespace);
    if (routes.length === 0) return [];
    const broken =
      this.#broken.get(namespace) ??
      routes.flatMap(({ kind, name, backends }) =>
        backends.flatMap((each) => {
          const found = this.#services.get(namespace, each.service);
          const isSound = found && (found.ports.length === 0 || found.ports.includes(each.port));
          return isSound ? [] : { ...each, kind, name, found, isOnly: backends.length === 1 };
        }),
      );
    this.#broken.set(namespace, broken);
    return broken;
  }
}
