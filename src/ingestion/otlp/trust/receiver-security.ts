// SPDX-License-Identifier: Apache-2.0

import type { ReceiverContext } from '../server/receiver-context.ts';
import type { ListedSenders } from './address-book.ts';
import { CorsPolicy, type CorsSettings } from './cors-policy.ts';
import type { Notice } from './reloaded-files.ts';
import { SenderGate } from './sender-gate.ts';
import { TlsCredentials, type TlsFiles } from './tls-credentials.ts';

/** Who may connect, and how; paths of files are read again when the files change. */
export interface ReceiverSecurity extends ListedSenders {
  /** Missing: plain text. */
  readonly tls?: TlsFiles;
  /** Path of the list of senders; missing: senders are known by their addresses. */
  readonly sendersFile?: string;
  /** Missing: no web page may send. */
  readonly cors?: CorsSettings;
  /** Time between two looks at the files in ms; 5 s unless said otherwise. */
  readonly reloadIntervalMs?: number;
}

/** What was loaded. */
export interface LoadedSecurity {
  readonly tls: TlsCredentials | undefined;
  readonly gate: SenderGate | null;
  readonly cors: CorsPolicy | null;
  /** Looks at the files no more. */
  stop(): void;
}

/** Loads certificates and senders. @throws what is wrong with a file, by its name */
export const loadSecurity = async (
  security: ReceiverSecurity,
  context: ReceiverContext,
  onNotice: (notice: Notice) => void,
): Promise<LoadedSecurity> => {
  const { reloadIntervalMs } = security;
  const { counters, clock } = context;
  const options = { counters, onNotice, reloadIntervalMs, wallMs: () => clock.wallMs() };
  const tls =
    security.tls === undefined ? undefined : await TlsCredentials.load(security.tls, options);
  let gate: SenderGate | null = null;
  try {
    if (security.sendersFile !== undefined) {
      const { issuerKeys } = context;
      gate = await SenderGate.load(security.sendersFile, { ...options, issuerKeys });
    }
  } catch (error) {
    tls?.stop();
    throw error;
  }
  return {
    tls,
    gate,
    cors: security.cors === undefined ? null : new CorsPolicy(security.cors),
    stop: () => {
      tls?.stop();
      gate?.stop();
    },
  };
};
