// SPDX-License-Identifier: Apache-2.0
import { beginningOf, redact } from '../../base/domain/text/redact.ts';
import { textAt } from './raw-json.ts';

/**
 * Reads the message of an Event, a condition or a container state. Every message that is quoted enters here:
 * it may repeat a command or a URL to readers who may not see the pod.
 */
export const messageOf = (source: unknown): string =>
  redact(beginningOf(textAt(source, 'message')));
