// SPDX-License-Identifier: Apache-2.0
import { at } from '../../../../../kubernetes/objects/raw-json.ts';
import type { ActionFacts } from '../../../execute/action.ts';

/** During a fault, ConfigMaps are read every few seconds. The last read may still precede a fault that has just begun. */
const POLL_LAG_MS = 15_000;
const MAX_NAMED = 3;

/**
 * Asks for approval if a ConfigMap has not been read since the fault began. New pods that fail on an unseen edit look
 * exactly like a bad release.
 */
export const unreadConfigMaps = ({
  policyParams,
  configMapReads,
  nowMs,
  sinceMs = nowMs,
}: ActionFacts): string | null => {
  if (at(policyParams, 'unreadConfigMaps') === 'Allow') return null;
  if (configMapReads === undefined) return 'edits of ConfigMaps are not observed';
  const fromMs = Math.min(sinceMs, nowMs - POLL_LAG_MS);
  const names = configMapReads.flatMap(({ name, readMs }) =>
    readMs === null || readMs < fromMs ? name : [],
  );
  if (names.length === 0) return null;
  const more = names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : '';
  return `ConfigMap ${names.slice(0, MAX_NAMED).join(', ')}${more} could not be read, so the cause may be an edit that a rollback would not undo: check that, and the chart value \`rbac.configMaps\``;
};
