import { finished, path, request, useApi, useChange, useObstacle } from '../../api';
import { reasonText } from '../../i18n/reasons';
import { ActionButton } from '../../parts/actions';
import { ErrorNote } from '../../parts/feedback';
import { StateText } from '../../parts/state';
import { MODIFY } from '../san/queries';
import { isRunning } from '../tasks/model';
import { useTasks } from '../tasks/queries';
import { t } from './texts';
import type { Setup } from './types';
import { SETUPS } from './use-check';

interface Props {
  onStart: (upid: string) => void;
}

function Stalled({ setup: { storage, made, error, error_msg }, onStart }: Props & { setup: Setup }) {
  const obstacle = useObstacle()(MODIFY);
  const change = useChange(
    (method: 'POST' | 'DELETE') => request<string>(method, SETUPS + path`/${storage}`),
    onStart,
  );
  const forget = useChange(() => finished(request('DELETE', SETUPS + path`/${storage}`, { keep: true })));
  return (
    <section className="panel">
      <h2>
        <StateText state="warning" why={error && reasonText(error, error_msg)}>
          {t('unfinished', { storage })}
        </StateText>
      </h2>
      {made.map(({ id }) => (
        <p key={id}>{t('made', { vg: id })}</p>
      ))}
      <ErrorNote error={change.error ?? forget.error} />
      <div className="ways">
        <ActionButton variant="secondary" obstacle={obstacle} onClick={() => change.mutate('POST')}>
          {t('resume')}
        </ActionButton>
        <ActionButton variant="link" obstacle={obstacle} onClick={() => change.mutate('DELETE')}>
          {t('undo')}
        </ActionButton>
        <ActionButton variant="link" obstacle={obstacle} onClick={() => forget.mutate()}>
          {t('forget')}
        </ActionButton>
      </div>
    </section>
  );
}

/** Setups that stopped half-way, whoever began them. */
export function Unfinished({ onStart }: Props) {
  const { data: setups = [] } = useApi<Setup[]>(SETUPS);
  const running = useTasks().data?.filter(isRunning);
  return setups
    .filter((setup) => running?.every(({ upid }) => upid !== setup.upid))
    .map((setup) => <Stalled key={setup.storage} setup={setup} onStart={onStart} />);
}
