// SPDX-License-Identifier: Apache-2.0

import { type ComponentChildren, createContext } from 'preact';
import { useContext, useEffect, useErrorBoundary, useRef } from 'preact/hooks';
import { loginHref } from '../../model/login.ts';
import type { Missing, Part, ViewBase } from '../../model/parts.ts';
import type { RecordingInfo } from '../../model/session.ts';
import { clockText } from '../format.ts';
import type { Failure } from '../state/api.ts';
import { pageContext } from '../state/cluster.ts';
import { isShared } from '../state/login.ts';
import type { Loaded } from '../state/use-view.ts';
import { Callout } from './callout.tsx';
import { ExplainedContext, isSameCause, MissingData } from './missing.tsx';
import { Status } from './status.tsx';
import { NowContext } from './time.tsx';

/** What the frame knows about every screen. */
export const FrameContext = createContext({
  isConnected: true,
  /** `null` on a cluster. */
  recording: null as RecordingInfo | null,
  /** In `watch`, which has no action to pause. */
  isWatchOnly: false,
  /** Gaps of the session. */
  missing: [] as readonly Missing[],
  /** Messages to show above the screen's content. */
  banner: null as ComponentChildren,
});

const DISCONNECTED: Failure = { kind: 'unreachable', message: 'The console does not respond.' };

const LoadFailure = ({ failure, shownMs }: { failure: Failure; shownMs: number | undefined }) => {
  const isRecording = useContext(FrameContext).recording !== null;
  const age =
    shownMs === undefined || isRecording
      ? ''
      : `This screen shows the state at ${clockText(shownMs)}.`;
  if (isShared && failure.kind === 'noKey')
    return (
      <Callout health="warning" title="You are not logged in">
        <a href={loginHref(location.hash)}>Log in</a> to go on. If that leads back here, the browser
        or a proxy drops the console's cookies. {age}
      </Callout>
    );
  if (isShared && failure.kind === 'unreachable')
    return (
      <Callout health="critical" title="Disconnected from the console">
        Retrying. Check this device's connection. {age}
      </Callout>
    );
  const command = isRecording || isShared ? null : 'kubectl homeostat ui';
  if (failure.kind === 'error') {
    return (
      <Callout
        health="critical"
        title="This view could not be loaded"
        command={command && 'kubectl homeostat doctor'}
      >
        {failure.message} {age}
      </Callout>
    );
  }
  return failure.kind === 'noKey' ? (
    <Callout health="warning" title="The console's key is missing or out of date" command={command}>
      Open the full address that the console printed when it started, including #key=, or start it
      again. {age}
    </Callout>
  ) : (
    <Callout health="critical" title="Disconnected from the console" command={command}>
      Retrying. If its process has ended, start it again and open the address that it prints. {age}
    </Callout>
  );
};

/** Keeps the frame usable if a view cannot be drawn. */
const Content = ({ draw }: { draw: () => ComponentChildren }) => {
  const [error] = useErrorBoundary((caught) => reportError(caught));
  if (!error) return <Drawn draw={draw} />;
  return (
    <Callout
      health="critical"
      title="This view could not be drawn"
      command="kubectl homeostat status"
    >
      {String(error)}. Reload the page, or use the command line.
    </Callout>
  );
};

const Drawn = ({ draw }: { draw: () => ComponentChildren }) => <>{draw()}</>;

/** The gaps to explain once at the top: those of the whole view, and those that several parts share. */
const gapsOf = (
  whole: readonly Missing[],
  parts: readonly (Part<unknown> | null)[],
): readonly Missing[] => {
  const ofParts = parts.flatMap((part) => part?.missing ?? []);
  const shared = ofParts.filter((a) =>
    ofParts.some((b, index) => index !== ofParts.indexOf(a) && isSameCause(a, b)),
  );
  const all = [...whole, ...shared];
  return all
    .filter((a, index) => all.findIndex((b) => isSameCause(a, b)) === index)
    .map((a) => ({
      ...a,
      what: [...new Set(all.filter((b) => isSameCause(a, b)).map(({ what }) => what))].join(', '),
    }));
};

interface ScreenProps<View> {
  title: string;
  /** Above the title. */
  parent?: ComponentChildren;
  /** Beside the title. */
  status?: ComponentChildren;
  actions?: ComponentChildren;
  loaded: Loaded<View>;
  /** The view's parts, so that a cause for which several are missing is explained once. */
  parts?: (view: View) => readonly (Part<unknown> | null)[];
  children: (view: View) => ComponentChildren;
}

/** The main region: a title, what is wrong with the data, and the view once it has arrived. */
export const Screen = <View extends ViewBase>(props: ScreenProps<View>) => {
  const { view, isBusy } = props.loaded;
  const frame = useContext(FrameContext);
  const failure = props.loaded.failure ?? (frame.isConnected ? null : DISCONNECTED);
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    document.title = [pageContext, props.title, 'Homeostat'].filter(Boolean).join(' · ');
  }, [props.title]);
  useEffect(() => {
    // A screen reader then announces the new screen, and Tab continues from its top.
    heading.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, []);
  const gaps = view ? gapsOf([...frame.missing, ...view.missing], props.parts?.(view) ?? []) : [];
  return (
    <main aria-busy={isBusy} class={failure ? 'outdated' : undefined}>
      <header class="screen-header">
        {props.parent && <div class="parent">{props.parent}</div>}
        <h1 ref={heading} tabIndex={-1}>
          {props.title}
        </h1>
        {props.status}
        {gaps.length > 0 && (
          <span class="gap-notice">
            <Status health="unknown" text="Data is missing: see below the buttons" />
          </span>
        )}
        <div class="aside">{props.actions}</div>
      </header>
      {frame.banner}
      {failure && (
        <div role="alert">
          <LoadFailure failure={failure} shownMs={view?.nowMs} />
        </div>
      )}
      <div class="gaps">
        {gaps.map((gap, index) => (
          <MissingData key={index} missing={gap} />
        ))}
      </div>
      {view && (
        <NowContext.Provider value={view.nowMs}>
          <ExplainedContext.Provider value={gaps}>
            <Content draw={() => props.children(view)} />
          </ExplainedContext.Provider>
        </NowContext.Provider>
      )}
      {!view && !failure && <p class="empty">Loading…</p>}
    </main>
  );
};
