// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the workload that an alert is about. Labels are untrusted: they match only in the alert's namespace.
 *
 * Prometheus adds the `pod` and `service` of the target to every series, and most rules keep them. On the series of an
 * exporter such as kube-state-metrics they say who reported, and not what is wrong.
 */
import type { WorkloadRef } from '../../../base/domain/entity.ts';
import type { Alert } from '../../../base/domain/polled.ts';
import { PodDirectory } from '../../core/pod-directory.ts';
import type { Use } from '../../core/stores.ts';
import { GraphStore } from '../../graph/graph-store.ts';
import { WORKLOAD_KINDS } from '../../signals/services.ts';
import type { PlacedAlert } from '../polled-store.ts';

type Placement = Omit<PlacedAlert, keyof Alert>;

/** Labels that name a workload in kube-state-metrics and the common recording rules. */
const KINDS_OF_LABEL: readonly (readonly [label: string, kinds: readonly string[]])[] = [
  ...WORKLOAD_KINDS.map((kind) => [kind.toLowerCase(), [kind]] as const),
  ['workload', WORKLOAD_KINDS],
];

/** Other objects that alerts are about, each with the workload's name in its own, as such objects are usually named. */
const NAMES_OF_LABEL: Readonly<Record<string, RegExp>> = {
  horizontalpodautoscaler: /^(?:keda-hpa-)?(.+?)(?:-hpa)?$/,
  poddisruptionbudget: /^(.+?)(?:-pdb)?$/,
  replicaset: /^(.+)-\w+$/,
  // A StatefulSet's claims are named after its template and its pod.
  persistentvolumeclaim: /^(?:[^-]+-(?=.+-\d+$))?(.+?)(?:-\d+|-pvc|-data)?$/,
};

/** Programs that report on other objects than themselves. */
const EXPORTER = /kube-state-metrics|kubelet|cadvisor|exporter|pushgateway/;
/** What Kubernetes adds to the name of a workload to name a pod. */
const POD_SUFFIXES = [/-\w+$/, /-\w+-\w+$/];

const OF_NAMESPACE: Placement = { namesObject: false, workloadUid: null, podUid: null };

class AlertLabels {
  readonly #labels: Alert['labels'];
  readonly #namespace: string;
  readonly #use: Use;

  constructor({ labels }: Alert, namespace: string, use: Use) {
    this.#labels = labels;
    this.#namespace = namespace;
    this.#use = use;
  }

  place(): Placement {
    const { pod, service } = this.#labels;
    for (const [label, kinds] of KINDS_OF_LABEL) {
      const name = this.#labels[label];
      if (name !== undefined) return this.#at(this.#named(name, kinds));
    }
    const workload = pod === undefined ? this.#behind(service) : this.#ofPod(this.#podUid);
    if (workload === null) return this.#ofOtherObject() ?? this.#unresolved();
    if (!this.#namesExporter) return this.#at(workload);
    // An exporter beside the workloads may be failing itself, or report on any of them.
    const doubt = `names only its exporter, ${workload.name}`;
    return this.#ofOtherObject() ?? { ...this.#at(workload), doubt };
  }

  /** `job` or `service` tells a series of the exporter from one that another exporter has about its pod. */
  get #namesExporter(): boolean {
    const { pod, service = '', job = '' } = this.#labels;
    const exporter = EXPORTER.exec(pod ?? service)?.[0];
    return exporter !== undefined && [job, service].some((each) => each.includes(exporter));
  }

  get #podUid(): string | null {
    const podName = this.#labels['pod'] ?? '';
    return this.#use(PodDirectory).podUid({ namespace: this.#namespace, podName });
  }

  #ofOtherObject(): Placement | undefined {
    for (const [label, pattern] of Object.entries(NAMES_OF_LABEL)) {
      const name = this.#labels[label];
      if (name === undefined) continue;
      const workload = this.#named(name) ?? this.#named(pattern.exec(name)?.[1] ?? '');
      return workload === null ? OF_NAMESPACE : this.#at(workload);
    }
    return undefined;
  }

  /** Neither `pod` nor `service` leads to a workload. */
  #unresolved(): Placement {
    const { pod, service } = this.#labels;
    if (pod !== undefined && this.#isFormerPod(pod)) return this.#at(null);
    if ((pod ?? service) === undefined || this.#namesExporter) return OF_NAMESPACE;
    const object = pod === undefined ? `the Service ${service}` : `the pod ${pod}`;
    return { ...this.#at(null), doubt: `names ${object}, which leads to no workload here` };
  }

  /** A deleted pod's alert keeps firing for minutes, and does not apply to its replacement. */
  #isFormerPod(podName: string): boolean {
    return (
      this.#use(PodDirectory).hasHad({ namespace: this.#namespace, podName }) ||
      this.#behind(this.#labels['service']) !== null ||
      POD_SUFFIXES.some((suffix) => this.#named(podName.replace(suffix, '')) !== null)
    );
  }

  #at(workload: WorkloadRef | null): Placement {
    const [workloadUid, podUid] = [workload?.uid ?? null, this.#podUid];
    const isOwnPod = (this.#ofPod(podUid)?.uid ?? null) === workloadUid;
    return { namesObject: true, workloadUid, podUid: isOwnPod ? podUid : null };
  }

  #ofPod(podUid: string | null | undefined): WorkloadRef | null {
    return this.#use(PodDirectory).containersOf(podUid ?? '')[0]?.ref.workload ?? null;
  }

  #named(name: string, kinds: readonly string[] = WORKLOAD_KINDS): WorkloadRef | null {
    const [pods, namespace] = [this.#use(PodDirectory), this.#namespace];
    return this.#ofPod(kinds.flatMap((kind) => pods.podsOf({ namespace, kind, name }))[0]);
  }

  #behind(service = ''): WorkloadRef | null {
    return this.#use(GraphStore).workloadOfService(this.#namespace, service);
  }
}

/** Resolves an alert's labels to a workload and pod. */
export const placeAlert = (alert: Alert, namespace: string, use: Use): PlacedAlert => ({
  ...alert,
  ...new AlertLabels(alert, namespace, use).place(),
});
