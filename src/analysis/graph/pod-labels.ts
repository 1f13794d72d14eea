// SPDX-License-Identifier: Apache-2.0

/** The pods of one namespace that have one label. */
interface Labelled<Pod> {
  readonly key: string;
  readonly pods: Set<Pod>;
}

const keyOf = (namespace: string, label: string, value: string): string =>
  `${namespace}\0${label}\0${value}`;

/**
 * Pods by their labels. A selector is answered by the rarest of its labels: neither a change of a pod
 * nor a selector looks at all pods.
 */
export class PodLabels<Pod extends object> {
  readonly #byLabel = new Map<string, Labelled<Pod>>();
  readonly #labelsOf = new Map<Pod, readonly Labelled<Pod>[]>();

  /** Adds a pod that is not there yet. */
  add(pod: Pod, namespace: string, labels: Readonly<Record<string, string>>): void {
    const labelled = Object.entries(labels).map(([label, value]) => {
      const key = keyOf(namespace, label, value);
      const same = this.#byLabel.get(key) ?? { key, pods: new Set() };
      this.#byLabel.set(key, same);
      same.pods.add(pod);
      return same;
    });
    this.#labelsOf.set(pod, labelled);
  }

  /** True when a pod has these labels and no others. */
  has(pod: Pod, namespace: string, labels: Readonly<Record<string, string>>): boolean {
    return (
      Object.keys(labels).length === this.#labelsOf.get(pod)?.length &&
      this.matches(pod, namespace, labels)
    );
  }

  /** True when a pod has all these labels. */
  matches(pod: Pod, namespace: string, labels: Readonly<Record<string, string>>): boolean {
    return Object.entries(labels).every(([label, value]) =>
      this.#byLabel.get(keyOf(namespace, label, value))?.pods.has(pod),
    );
  }

  /** Removes a pod. */
  remove(pod: Pod): void {
    for (const { key, pods } of this.#labelsOf.get(pod) ?? []) {
      pods.delete(pod);
      if (pods.size === 0) this.#byLabel.delete(key);
    }
    this.#labelsOf.delete(pod);
  }

  /** Finds the pods of a namespace that have all labels of a selector; an empty one selects none. */
  select(namespace: string, selector: Readonly<Record<string, string>>): readonly Pod[] {
    const labelled = Object.entries(selector)
      .map(([label, value]) => this.#byLabel.get(keyOf(namespace, label, value))?.pods)
      .map((pods) => pods ?? new Set<Pod>())
      .sort((a, b) => a.size - b.size);
    const [rarest = new Set<Pod>(), ...others] = labelled;
    return [...rarest].filter((pod) => others.every((pods) => pods.has(pod)));
  }
}
