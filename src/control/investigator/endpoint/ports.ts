// SPDX-License-Identifier: Apache-2.0
import type { ModelResult } from '../../../api/incident-model-calls.ts';
import type { Leadership } from '../../../base/domain/cluster/cluster.ts';
import type { ControllerPorts } from '../../../kubernetes/cache/ports.ts';
import type { CaseReader } from '../case-file/case-file.ts';
import type { ModelReply } from './client.ts';
import type { ModelRequest } from './request.ts';

export interface ModelEndpoint {
  readonly name: string;
  readonly dailyCalls: number;
  /** Reads with the operator's credentials. */
  readonly reader: CaseReader;
  /** Returns the operator's user name, which the admission policy demands of a proposal. */
  proposer(): Promise<string>;
  /** Never rejects. */
  ask(request: ModelRequest, signal: AbortSignal): Promise<ModelReply>;
}

export interface ModelCallerPorts extends ControllerPorts {
  readonly leadership: Leadership;
  /** Absent unless the administrator has configured one. */
  readonly model?: ModelEndpoint | undefined;
  readonly observer?: { modelCalled?(result: ModelResult, tokens: ModelReply['tokens']): void };
}
