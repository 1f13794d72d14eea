// SPDX-License-Identifier: Apache-2.0
/** A team's manifests of one workload, and the deploys that apply them. What works follows from the live objects. */
import { isDeepStrictEqual } from 'node:util';
import { oncePer } from '../../../src/base/domain/runtime/once-per.ts';
import { hashOf } from '../cluster/deployments.ts';
import { DEPLOYMENTS, type Json, noteWrite } from '../cluster/objects.ts';
import type { Service } from '../episode.ts';
import {
  CHECKSUM,
  CONFIG_MAPS,
  deployerOf,
  FIRST_SETTINGS,
  metadataOf,
  templateOf,
} from '../world/manifests.ts';
import type { Program, World } from '../world/world.ts';
import { INGRESSES, ingressOf, SERVICES } from './manifests.ts';

export interface Manifests {
  settings: Record<string, string>;
  template: Json;
  /** The `spec` of the Service. */
  service: Json;
  /** The `spec` of the Ingress; missing: there is none. */
  ingress: Json;
}

type Collection = { readonly group: string; readonly resource: string };

export class Release {
  readonly #world: World;
  readonly #spec: Service;
  /** What each version of the settings does to a process that starts with it. */
  readonly #effects = new Map<string, Partial<Program>>();
  #wanted: Manifests | undefined;

  constructor(world: World, spec: Service) {
    [this.#world, this.#spec] = [world, spec];
  }

  /** A copy of what is in the cluster now. */
  live(): Manifests {
    return {
      settings: this.#find(CONFIG_MAPS).data,
      template: structuredClone(this.#world.cluster.templateOf(this.#spec.name)),
      service: this.#find(SERVICES).spec,
      ingress: this.#find(INGRESSES)?.spec,
    };
  }

  /** What a container would run if it started now. */
  programOf(podSpec = this.#world.cluster.templateOf(this.#spec.name).spec): Program {
    const effect = this.#effects.get(this.#find(CONFIG_MAPS).data['app.yaml']);
    const program = this.#world.programOf(podSpec);
    return effect ? { ...program, ...effect } : program;
  }

  newImage(program: Partial<Program>): Pick<Manifests, 'template'> {
    const template = templateOf(this.#spec, ++this.#world.live(this.#spec.name).version);
    this.#world.define(template, { startS: this.#spec.startS, ...program });
    return { template };
  }

  newSettings(effect: Partial<Program>): Pick<Manifests, 'settings'> {
    const text = `revision: ${this.#effects.size + 1}`;
    this.#effects.set(text, effect);
    return { settings: { ...FIRST_SETTINGS, 'app.yaml': text } };
  }

  /** Like a three-way merge, it overwrites what others changed and keeps the annotations that they added. */
  deploy(change: Partial<Manifests> = {}, manager = deployerOf(this.#spec)): void {
    const live = this.live();
    this.#wanted = { ...(this.#wanted ?? live), ...change };
    const { settings, service, ingress, template } = structuredClone(this.#wanted);
    const annotations = {
      ...live.template.metadata.annotations,
      ...(this.#spec.setup?.hasChecksum && { [CHECKSUM]: hashOf(settings) }),
    };
    if (Object.keys(annotations).length > 0) template.metadata.annotations = annotations;
    this.#apply(CONFIG_MAPS, 'data', settings, manager);
    this.#apply(SERVICES, 'spec', service, manager);
    this.#apply(DEPLOYMENTS, 'spec', { template }, manager);
    const { server } = this.#world.cluster;
    if (ingress === undefined) server.remove(INGRESSES, this.#placeOf(INGRESSES));
    else if (live.ingress) this.#apply(INGRESSES, 'spec', ingress, manager);
    else server.put(INGRESSES, { ...ingressOf(this.#spec), spec: ingress });
  }

  #placeOf(collection: Collection) {
    const { name, namespace } = metadataOf(this.#spec);
    return { namespace, name: collection === CONFIG_MAPS ? `${name}-config` : name };
  }

  #find(collection: Collection): Json {
    return this.#world.cluster.server.find(collection, this.#placeOf(collection));
  }

  #apply(collection: Collection, part: 'data' | 'spec', fields: Json, manager: string): void {
    const { cluster, clock } = this.#world;
    cluster.server.update(collection, this.#placeOf(collection), (object: Json) => {
      if (isDeepStrictEqual(object[part], { ...object[part], ...fields })) return;
      Object.assign(object[part], fields);
      object.metadata.generation += 1;
      const owned = Object.fromEntries(Object.keys(fields).map((key) => [`f:${key}`, {}]));
      noteWrite(object, { manager, fieldsV1: { [`f:${part}`]: owned } }, clock.wallMs());
    });
  }
}

const releasesIn = oncePer((world: World) => {
  const releases = new Map(
    world.episode.services.map((spec) => [`${spec.name}-config`, new Release(world, spec)]),
  );
  world.cluster.configured = (spec) =>
    releases.get(spec.volumes.find((each: Json) => each.configMap).configMap.name)!.programOf(spec);
  return releases;
});

export const releaseOf = (world: World, service: string): Release =>
  releasesIn(world).get(`${service}-config`)!;
