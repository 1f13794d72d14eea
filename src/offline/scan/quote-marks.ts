// SPDX-License-Identifier: Apache-2.0
/** Finds the workloads of which a scan shows only the classes of errors, and says so in the report. */
import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import { type Marks, NO_LOG_QUOTES } from '../../base/domain/cluster/marks.ts';
import { type Withholds, withholdsIn } from '../../control/healing/detect/investigate/withheld.ts';
import { BUILT_IN } from '../../kubernetes/client/resource.ts';
import type { ObservedPod } from '../../kubernetes/objects/pod-facts.ts';
import { marksOf, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Source } from './source.ts';

interface WorkloadWithPods {
  readonly workload: WorkloadFacts;
  readonly pods: readonly ObservedPod[];
}

const UNMARKED = { labels: {}, annotations: {} };

export class QuoteMarks {
  readonly #namespaces = new Map<string, { labels: Marks; annotations: Marks }>();
  readonly #subjects = new Map<string, WorkloadWithPods>();
  readonly #withholds: Withholds;
  readonly #unseen: Map<string, string>;

  constructor(unseen: Map<string, string>) {
    this.#unseen = unseen;
    this.#withholds = withholdsIn({
      // Whoever scans may read the logs anyway, and saved files often have no Namespaces.
      namespace: (name) => this.#namespaces.get(name) ?? UNMARKED,
      allWorkloads: (namespace) =>
        [...this.#subjects.values()]
          .map(({ workload }) => workload)
          .filter(({ ref }) => ref.namespace === namespace),
      podsOf: (uid) => this.#subjects.get(uid)?.pods ?? [],
      runsOf: () => null,
    });
  }

  /** They include pods without an owner, and workloads that are known only by their pods. */
  addSubjects(subjects: readonly WorkloadWithPods[]): void {
    for (const each of subjects) this.#subjects.set(each.workload.ref.uid, each);
  }

  addNamespace(raw: object): void {
    this.#namespaces.set(textAt(raw, 'metadata', 'name'), marksOf(raw));
  }

  /** Reads the Namespaces that no list has returned. */
  async readNamespaces(source: Source, names: Iterable<string>): Promise<void> {
    for (const name of names) {
      if (this.#namespaces.has(name)) continue;
      if (source.namespace === undefined) {
        await source.list({ type: BUILT_IN.namespaces, name }, (raw) => this.addNamespace(raw));
        continue;
      }
      const raw = await source.namespace(name);
      if (raw) this.addNamespace(raw);
    }
  }

  /** Call it only for a text that would be shown. */
  readonly withholds: Withholds = (workload) => {
    const isWithheld = this.#withholds(workload);
    if (isWithheld) this.#unseen.set('the text of errors', `withheld by ${NO_LOG_QUOTES}`);
    else if (!this.#namespaces.has(workload.namespace))
      this.#unseen.set(`${NO_LOG_QUOTES} on Namespaces`, 'not read, so logs are quoted');
    return isWithheld;
  };
}
