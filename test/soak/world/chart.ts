// SPDX-License-Identifier: Apache-2.0
/** One chart for all services. A process reads its ConfigMap when it starts, so what works follows from the objects. */
import { isDeepStrictEqual } from 'node:util';
import { oncePer } from '../../../src/base/domain/runtime/once-per.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { hashOf } from '../cluster/deployments.ts';
import { type Json, noteWrite, WORKLOADS } from '../cluster/objects.ts';
import { NAMESPACE } from '../episode.ts';
import { CONFIG_MAPS, templateOf } from './manifests.ts';
import type { Program, World } from './world.ts';

const RELEASE = {
  'meta.helm.sh/release-name': 'shop',
  'meta.helm.sh/release-namespace': NAMESPACE,
};

export const collectionOf = (kind: string) =>
  WORKLOADS[kind] ?? {
    group: kind === 'CronJob' ? 'batch' : '',
    resource: `${kind.toLowerCase()}s`,
  };

/** Creates an object as Helm does, or replaces its `data` and the given fields of its `spec` if they differ. */
export const helmApply = ({ server, clock }: Pick<Cluster, 'server' | 'clock'>, manifest: Json) => {
  const { kind, metadata, data, spec } = structuredClone(manifest);
  const fields = Object.fromEntries(Object.keys(data ?? spec).map((key) => [`f:${key}`, {}]));
  const stamp = (object: Json): Json => {
    object.metadata.annotations = { ...object.metadata.annotations, ...RELEASE };
    const fieldsV1 = { [data ? 'f:data' : 'f:spec']: fields };
    noteWrite(object, { manager: 'helm', fieldsV1 }, clock.wallMs());
    return object;
  };
  const live: Json = server.find(collectionOf(kind), metadata);
  const content = data ? { data } : { spec: { ...live?.spec, ...spec } };
  if (live === undefined) server.put(collectionOf(kind), stamp(structuredClone(manifest)));
  else if (!isDeepStrictEqual(live, { ...live, ...content }))
    server.update(collectionOf(kind), metadata, (next) => {
      stamp(Object.assign(next, content)).metadata.generation += 1;
    });
};

/** What an upgrade changes in one service, besides the label with the chart's version. */
export interface Values {
  /** A new image, with what is wrong with it. Only that image can read the settings that come with it. */
  readonly image?: Partial<Program>;
  /** New settings, with what they do to a process. */
  readonly settings?: Partial<Program>;
  /** The ConfigMap gets a new name, and the previous one is pruned. */
  readonly isHashed?: boolean;
  readonly selector?: string;
}

const mapNameOf = (podSpec: Json): string => podSpec.volumes[0].configMap.name;

class Chart {
  /** What is wrong with each earlier image, since a program has migrated its data. */
  readonly outdated = new Map<string, Partial<Program>>();
  readonly #world: World;
  readonly #deployed = new Set<string>();
  #version = 0;

  constructor(world: World) {
    this.#world = world;
    const names = [...world.services.keys()];
    for (const name of names) this.#deployed.add(this.#stateOf(name));
    world.cluster.configured = (spec) => this.#configured(spec);
    world.cluster.onChange(({ resource, object: { metadata, spec, status } }) => {
      if (resource !== 'healingactions') return;
      const isOver =
        status?.actedAt && (status.finishedAt || status.doneAt?.length === spec.intents.length);
      if (!isOver || world.mixedAfter.has(metadata.name)) return;
      const mixed = names.filter((name) => !this.#deployed.has(this.#stateOf(name)));
      world.mixedAfter.set(metadata.name, { atS: world.nowS, mixed });
    });
  }

  upgrade(values: Readonly<Record<string, Values>>): void {
    this.#version += 1;
    for (const name of this.#world.services.keys()) {
      this.#apply(name, values[name] ?? {});
      this.#deployed.add(this.#stateOf(name));
    }
  }

  /** What a pod of a service would run if it started now; `null`: its ConfigMap is missing. */
  programOf(service: string): Program | null {
    return this.#configured(this.#world.cluster.templateOf(service).spec);
  }

  #apply(service: string, { image, settings, isHashed, selector = service }: Values): void {
    const [{ cluster }, live] = [this.#world, this.#world.live(service)];
    const before = cluster.templateOf(service);
    const template = image ? templateOf(live.spec, ++live.version) : structuredClone(before);
    if (image) this.#world.define(template, { startS: live.spec.startS, ...image });
    const data = {
      ...this.#dataOf(before.spec),
      ...(image && { format: template.spec.containers[0].image }),
      ...(settings && {
        'app.yaml': `revision: ${this.#version}`,
        effect: JSON.stringify(settings),
      }),
    };
    const name = isHashed ? `${service}-config-${hashOf(data)}` : mapNameOf(before.spec);
    template.spec.volumes[0].configMap.name = name;
    template.metadata.labels['helm.sh/chart'] = `shop-1.${this.#version}.0`;
    template.metadata.annotations = { 'checksum/config': hashOf(data) };
    const metadata = { namespace: NAMESPACE, name: service };
    helmApply(cluster, {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { ...metadata, name },
      data,
    });
    helmApply(cluster, { kind: 'Service', metadata, spec: { selector: { app: selector } } });
    helmApply(cluster, { kind: cluster.workload(service).kind, metadata, spec: { template } });
    if (isHashed) cluster.server.remove(CONFIG_MAPS, { ...metadata, name: mapNameOf(before.spec) });
  }

  #dataOf(podSpec: Json): Json {
    const place = { namespace: NAMESPACE, name: mapNameOf(podSpec) };
    return Object(this.#world.cluster.server.find(CONFIG_MAPS, place)).data;
  }

  #stateOf(service: string): string {
    const { spec } = this.#world.cluster.templateOf(service);
    return JSON.stringify([
      spec.containers[0].image,
      Object.entries(this.#dataOf(spec) ?? {}).sort(),
    ]);
  }

  #configured(podSpec: Json): Program | null {
    const [data, { image }] = [this.#dataOf(podSpec), podSpec.containers[0]];
    if (data === undefined) return null;
    const { effect = '{}', format = image } = data;
    return {
      ...this.#world.programOf(podSpec),
      ...JSON.parse(effect),
      ...this.outdated.get(image),
      ...(format !== image && { crashAfterS: 1 }),
    };
  }
}

export const chartIn = oncePer((world: World) => new Chart(world));
