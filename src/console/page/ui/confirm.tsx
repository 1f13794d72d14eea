// SPDX-License-Identifier: Apache-2.0
import { type ComponentChildren, createContext } from 'preact';
import { useContext, useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Badge } from '../../model/parts.ts';
import type { WriteResult } from '../../model/protocol.ts';
import { messageInContext } from '../state/cluster.ts';
import { Callout } from './callout.tsx';
import { TargetCluster } from './cluster-name.tsx';
import { IconButton } from './icon.tsx';

/** A change that waits for the user's confirmation. Updates do not alter it: what was shown is what is sent. */
export interface Change {
  readonly title: string;
  readonly details: ComponentChildren;
  readonly confirmLabel: string;
  readonly hasReason: boolean;
  /** A statement that the user must check first. */
  readonly acknowledgement?: string | undefined;
  readonly send: (reason: { reason?: string }) => Promise<WriteResult>;
}

/** Opens the confirmation dialog. */
export const ConfirmContext = createContext<(change: Change) => void>(() => undefined);

/** Returns the function that opens the confirmation dialog. */
export const useConfirm = (): ((change: Change) => void) => useContext(ConfirmContext);

/** The details may have controls of their own, which would get the focus first. */
const AT_REASON = { autofocus: true } as const;
const AT_TITLE = { tabIndex: -1, autofocus: true } as const;

interface DialogProps {
  change: Change;
  /** As whom, and in which context, the change is made. */
  identity: string;
  onResult: (result: WriteResult) => void;
  onClose: () => void;
}

/** The only place from which the page sends a change. */
export const ConfirmDialog = ({ change, identity, onResult, onClose }: DialogProps) => {
  const dialog = useRef<HTMLDialogElement>(null);
  const [isSending, setSending] = useState(false);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const isTouch = matchMedia('(pointer: coarse)').matches;
  const send = async (form: HTMLFormElement) => {
    if (isSending) return;
    setSending(true);
    const reason = String(new FormData(form).get('reason') ?? '').trim();
    const result = await change.send(reason ? { reason } : {});
    dialog.current?.close();
    onResult(result);
  };
  return (
    <dialog ref={dialog} aria-labelledby="confirm-title" onClose={onClose}>
      <form
        class="confirm"
        onSubmit={(event) => {
          event.preventDefault();
          void send(event.currentTarget);
        }}
        // A key that is still held from opening the dialog must not confirm it.
        onKeyDown={(event) => event.key === 'Enter' && event.repeat && event.preventDefault()}
      >
        {/* With the focus in the field, a phone's keyboard would cover the buttons. */}
        <h2 id="confirm-title" {...(isTouch && AT_TITLE)}>
          {change.title}
        </h2>
        <TargetCluster />
        {change.details}
        {change.hasReason && (
          <label class="field">
            Reason (optional)
            <input
              name="reason"
              type="text"
              maxLength={256}
              autoComplete="off"
              {...(!isTouch && AT_REASON)}
            />
          </label>
        )}
        {change.acknowledgement && (
          <label class="acknowledgement">
            <input type="checkbox" required />
            {change.acknowledgement}
          </label>
        )}
        <p class="muted">{identity}</p>
        <footer>
          <button type="button" onClick={() => dialog.current?.close()}>
            {isSending ? 'Close' : 'Cancel'}
          </button>
          <button type="submit" class="primary" aria-disabled={isSending}>
            {isSending ? 'Sending…' : change.confirmLabel}
          </button>
        </footer>
      </form>
    </dialog>
  );
};

const OUTCOMES: Readonly<Record<WriteResult['outcome'], Badge>> = {
  done: { health: 'ok', text: 'Recorded' },
  pending: { health: 'unknown', text: 'Not confirmed yet' },
  stale: { health: 'warning', text: 'The request has changed, so nothing was decided' },
  refused: { health: 'critical', text: 'Refused' },
};

/** The result of a change. It takes the focus, because the button that had it is often gone. */
export const Outcome = ({ result, onDismiss }: { result: WriteResult; onDismiss: () => void }) => {
  const element = useRef<HTMLDivElement>(null);
  useEffect(() => element.current?.focus(), [result]);
  const { health, text } = OUTCOMES[result.outcome];
  return (
    <div ref={element} class="outcome" role="status" tabIndex={-1} data-outcome={result.outcome}>
      <Callout health={health} title={text} command={result.command}>
        {messageInContext(result.message)}
      </Callout>
      <IconButton icon="close" label="Dismiss" onClick={onDismiss} />
    </div>
  );
};
