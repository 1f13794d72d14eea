// SPDX-License-Identifier: Apache-2.0

import { useEffect, useState } from 'preact/hooks';
import type { WriteResult } from '../../model/protocol.ts';
import type { SessionView } from '../../model/session.ts';
import { CurrentScreen } from '../screens/current-screen.tsx';
import { isShared } from '../state/login.ts';
import { useNavigation } from '../state/navigation.ts';
import { useView } from '../state/use-view.ts';
import { ClusterBar } from '../ui/cluster-name.tsx';
import { type Change, ConfirmContext, ConfirmDialog, Outcome } from '../ui/confirm.tsx';
import { FrameContext } from '../ui/screen.tsx';
import { InOwnNamespace } from './account.tsx';
import { DemoBar } from './demo-bar.tsx';
import { PhoneBar } from './phone-bar.tsx';
import { Sidebar } from './sidebar.tsx';
import { TimeSlider } from './time-slider.tsx';
import { TopBar } from './top-bar.tsx';
import { WatchBar } from './watch-bar.tsx';

const identityOf = (source: SessionView['source'] | undefined): string =>
  source?.kind === 'cluster'
    ? `Sent as ${source.user.value ?? 'the user of your kubeconfig'} to ${isShared ? 'cluster' : 'context'} ${source.context}.`
    : '';

interface FrameProps {
  isConnected: boolean;
  /** A change was sent, so the views are out of date. */
  onChanged: () => void;
  onToggleTheme: () => void;
}

/** What surrounds every screen: navigation, context and user, the time slider, and the confirmation of changes. */
export const Frame = ({ isConnected, onChanged, onToggleTheme }: FrameProps) => {
  const { view: session, failure } = useView('session');
  const { path, params } = useNavigation().route;
  const [change, setChange] = useState<Change | null>(null);
  const [result, setResult] = useState<WriteResult | null>(null);
  // A screen starts empty when this changes, so that it never shows the data of another object.
  const screenKey = JSON.stringify([path, params['recording']]);
  useEffect(() => setResult(null), [screenKey]);
  const [isMenuOpen, setMenuOpen] = useState(false);
  useEffect(() => setMenuOpen(false), [screenKey]);
  const source = session?.source;
  const isLive = isConnected && !failure;
  const frame = {
    isConnected,
    recording:
      source?.kind === 'recording'
        ? (source.recordings.find(({ name }) => name === params['recording']) ??
          source.recordings[0] ??
          null)
        : null,
    isWatchOnly: source?.kind === 'cluster' && source.watch !== undefined,
    missing: session?.missing ?? [],
    banner: result && <Outcome result={result} onDismiss={() => setResult(null)} />,
  };
  const onResult = (received: WriteResult) => {
    setResult(received);
    onChanged();
  };
  return (
    <div class={isLive ? 'frame' : 'frame outdated'} data-menu={isMenuOpen ? 'open' : 'closed'}>
      <button type="button" class="skip" onClick={() => document.querySelector('h1')?.focus()}>
        Skip to content
      </button>
      <PhoneBar
        session={session}
        isLive={isLive}
        isOpen={isMenuOpen}
        onToggle={() => setMenuOpen(!isMenuOpen)}
      />
      <Sidebar session={session} />
      <div class="content">
        <header class="bars">
          <ClusterBar />
          <TopBar session={session} isLive={isLive} onToggleTheme={onToggleTheme} />
          {source?.kind === 'recording' && frame.recording && (
            <TimeSlider recording={frame.recording} recordings={source.recordings} />
          )}
          {source?.kind === 'cluster' && source.demo && <DemoBar stage={source.demo} />}
          {source?.kind === 'cluster' && source.watch && <WatchBar {...source.watch} />}
        </header>
        <FrameContext.Provider value={frame}>
          <ConfirmContext.Provider value={setChange}>
            <InOwnNamespace session={session} failure={failure}>
              <CurrentScreen key={screenKey} path={path} />
            </InOwnNamespace>
          </ConfirmContext.Provider>
        </FrameContext.Provider>
      </div>
      {change && (
        <ConfirmDialog
          change={change}
          identity={identityOf(source)}
          onResult={onResult}
          onClose={() => setChange(null)}
        />
      )}
    </div>
  );
};
