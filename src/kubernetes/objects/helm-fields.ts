// SPDX-License-Identifier: Apache-2.0
/**
 * An edit with kubectl makes kubectl the manager of the field. Helm 4 applies server-side, so its next upgrade or rollback
 * that changes the field fails. Advice therefore goes through Helm where it can, and otherwise names the way out.
 */
import type { Origin } from '../../base/domain/diagnosis/change.ts';
import { originOf } from './origin.ts';
import { textAt } from './raw-json.ts';
import { managersOf } from './replica-owner.ts';

export const HELM_CONFLICT =
  'after an edit with kubectl, Helm 4 needs --force-conflicts to change that field again';

/** Returns whether a command changes fields that a chart may set. */
export const takesFields = (command: string): boolean =>
  /(?:^|&& )kubectl (?:patch|scale|edit|replace|set|rollout undo|argo rollouts undo) /.test(
    command,
  ) && !command.includes('--subresource=status');

/** Returns the Helm release that applies a field of `spec` server-side. Flux's releases force their way. */
export const applyingRelease = (raw: unknown, field: string): Origin | undefined =>
  managersOf(raw, field)
    .filter((each) => textAt(each, 'operation') === 'Apply')
    .map((each) => originOf(raw, textAt(each, 'manager')))
    .find((origin) => origin?.kind === 'Helm');

/** Quotes a command that edits the pod template of an object, with the warning if Helm needs it. */
export const templateCommand = (command: string, raw: unknown): string =>
  `\`${command}\`${applyingRelease(raw, 'template') ? ` (${HELM_CONFLICT})` : ''}`;
