// SPDX-License-Identifier: Apache-2.0
import type { Badge, Part, ViewBase } from './parts.ts';

/** One recording that the console can show. */
export interface RecordingInfo {
  /** The value of the `recording` parameter. */
  readonly name: string;
  readonly title: string;
  readonly description: string;
  /** The range of the time slider. */
  readonly fromMs: number;
  readonly toMs: number;
  /** Marks on the slider, oldest first. */
  readonly events: readonly {
    readonly kind: 'incident' | 'action' | 'resolved';
    readonly label: string;
    readonly atMs: number;
  }[];
}

/** How far the visitor of the demo has got. */
export type DemoStage = 'asking' | 'fixing' | 'healed' | 'declined';

/** What the frame around every screen shows. */
export interface SessionView extends ViewBase {
  readonly version: string;
  readonly source:
    | {
        readonly kind: 'cluster';
        /** Name of the kubeconfig context. */
        readonly context: string;
        readonly server: string;
        readonly user: Part<string>;
        /** The leader and the ready replicas. */
        readonly operator: Badge & { readonly detail: string };
        /** Set if the cluster is the model of the demo. */
        readonly demo?: DemoStage;
        /** Set if the loop runs on this machine: what it reads, and what it cannot see. */
        readonly watch?: { readonly notes: readonly string[] };
      }
    | {
        readonly kind: 'recording';
        /** At least one; the first is the default. */
        readonly recordings: readonly RecordingInfo[];
        /** What a replay cannot show. */
        readonly notes: readonly string[];
      };
  /** The only namespace that is shown; `null`: all. */
  readonly scope: string | null;
  /** Choices for the `namespace` parameter. */
  readonly namespaces: readonly string[];
  /** Only in the shared console. `needsNamespace`: the user may not read all of them at once. */
  readonly login?: { readonly needsNamespace: boolean };
  /** Numbers for the navigation; `null`: unknown. */
  readonly pendingApprovals: number | null;
  readonly openIncidents: number | null;
}
