// SPDX-License-Identifier: Apache-2.0
import type { WorkloadFacts } from '../../base/domain/healing.ts';
import type { ReleaseId } from '../../base/domain/release.ts';
import { controllerOf } from '../objects/pod-facts.ts';
import { textsAt } from '../objects/raw-json.ts';
import { revisionIn } from '../objects/revision.ts';

/** Knows the template hash of each revision, from the ReplicaSets. */
export class RevisionIndex {
  /** By owner's uid and revision. */
  readonly #templates = new Map<string, string>();
  /** The key above, by namespace and name of the ReplicaSet. */
  readonly #keys = new Map<string, string>();

  /** Applies a change of a ReplicaSet; `null`: it was deleted. */
  see(namespace: string, name: string, replicaSet: object | null): void {
    const place = `${namespace}/${name}`;
    this.#templates.delete(this.#keys.get(place) ?? '');
    this.#keys.delete(place);
    const owner = controllerOf(replicaSet);
    const revision = revisionIn(textsAt(replicaSet, 'metadata', 'annotations'));
    const labels = textsAt(replicaSet, 'metadata', 'labels');
    const template = labels['pod-template-hash'] ?? labels['rollouts-pod-template-hash'];
    if (owner === null || revision === undefined || template === undefined) return;
    const key = `${namespace}/${owner.uid}/${revision}`;
    this.#keys.set(place, key);
    this.#templates.set(key, template);
  }

  /** The release that a workload rolls out or runs; `null`: its controller has not reported one. */
  releaseOf({ ref, annotations, update }: WorkloadFacts): ReleaseId | null {
    if (ref.kind === 'StatefulSet')
      return update.revision === '' ? null : { template: update.revision };
    const revision = revisionIn(annotations);
    const template = this.#templates.get(`${ref.namespace}/${ref.uid}/${revision}`);
    return template === undefined ? null : { template, revision };
  }
}
