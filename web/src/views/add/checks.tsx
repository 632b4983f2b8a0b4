import type { AddCheck, NodeCheck } from '../../api/types';
import { milliseconds, sizeOf } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { ErrorNote } from '../../parts/feedback';
import { StateText } from '../../parts/state';
import { Button, Card, CardBody, CardTitle } from '../../pf';
import { t } from './texts';
import type { Trial } from './trial';

interface Props {
  nodes: string[];
  check: Trial<AddCheck>;
  onLeaveOut: (node: string) => void;
  /** Given if the storage could be marked as shared, but is not. */
  onShare?: () => void;
}

export const isRefusal = ({ ok, offline }: NodeCheck) => !ok && !offline;

const sentences = (...parts: (string | false | undefined)[]) => parts.filter(Boolean).join('; ');

function Verdict({ result }: { result: NodeCheck }) {
  const { node, tried = 'config', ms, avail = 0, total, warning } = result;
  if (result.offline)
    return (
      <StateText state="off" why={t('checkedLater')}>
        {word('nodeIsOffline', { node })}
      </StateText>
    );
  if (!result.ok) {
    const why = sentences(
      reasonText(result.reason, result.reason_msg),
      reasonText(result.fix, result.fix_msg),
    );
    return (
      <StateText state="failed" why={why}>
        {t('cannotUse', { node })}
      </StateText>
    );
  }
  const why = (
    <>
      {sentences(t(`tried-${tried}`), reasonText(warning, result.warning_msg))}
      <br />
      <span className="varies">
        {sentences(
          !!total && word('free', { size: sizeOf(avail, total) }),
          ms !== undefined && milliseconds(ms),
        )}
      </span>
    </>
  );
  return (
    <StateText state={warning ? 'warning' : 'ok'} why={why}>
      {t(tried === 'config' ? 'accepts' : 'canUse', { node })}
    </StateText>
  );
}

export function Checks({ nodes, check, onLeaveOut, onShare }: Props) {
  const again = (
    <Button variant="secondary" size="sm" onClick={check.repeat}>
      {word('checkAgain')}
    </Button>
  );

  function item(node: string) {
    const result = check.data?.nodes.find((row) => row.node === node);
    return (
      <li key={node}>
        {result && !check.isRunning ? (
          <Verdict result={result} />
        ) : (
          <StateText
            state={check.isRunning ? 'running' : 'pending'}
            why={t(check.isRunning ? 'checking' : 'waiting')}
          >
            {node}
          </StateText>
        )}
        {result && isRefusal(result) && (
          <div className="ways">
            {again}
            {nodes.length > 1 && (
              <Button variant="link" size="sm" onClick={() => onLeaveOut(node)}>
                {t('leaveOut', { node })}
              </Button>
            )}
          </div>
        )}
      </li>
    );
  }

  return (
    <Card isCompact className="checks" component="section" aria-label={t('checked')}>
      <CardTitle component="h2">{t('checked')}</CardTitle>
      <CardBody>
        <ul>
          {nodes.map(item)}
          {check.error && Object.keys(check.error.fields).length === 0 && (
            <li>
              <ErrorNote error={check.error} />
              {again}
            </li>
          )}
        </ul>
        {!!check.data?.shared && !!check.data.ok && (
          <p>
            {t('sameData')}{' '}
            {onShare && (
              <Button variant="link" isInline onClick={onShare}>
                {t('markShared')}
              </Button>
            )}
          </p>
        )}
        <p className="dim">{t('nothingStays')}</p>
      </CardBody>
    </Card>
  );
}
