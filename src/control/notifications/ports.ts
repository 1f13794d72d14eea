// SPDX-License-Identifier: Apache-2.0

import type { Leadership } from '../../base/domain/cluster/cluster.ts';
import type { ControllerPorts } from '../../kubernetes/cache/ports.ts';
import type { FormatName } from './formats/index.ts';
import type { Notifier } from './mail-room.ts';

/** Counts notifications; must not block and must not throw. */
export interface NotificationObserver {
  /** Reports the result of sending one message. */
  notified?(format: FormatName, result: 'taken' | 'failed' | 'givenUp'): void;
}

/** What sending notifications uses. */
export interface NotificationPorts extends ControllerPorts {
  readonly leadership: Leadership;
  /** Absent if notifications are not configured. */
  readonly notifier?: Notifier;
  readonly observer?: NotificationObserver;
}
