import { list, size } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { ErrorNote } from '../../parts/feedback';
import { Checkboxes, TextField } from '../../parts/field';
import { StateText } from '../../parts/state';
import { Button, Checkbox } from '../../pf';
import { hints, labels } from '../add/texts';
import { useLun, useSan } from '../san/queries';
import { t as sanText } from '../san/texts';
import { contentLabel } from '../storages/model';
import { canDiscard, signatureToErase, storageId, whyLeftOut, type Draft } from './model';
import { t } from './texts';
import type { Check } from './use-check';

interface Props {
  draft: Draft;
  change: (changes: Partial<Draft>) => void;
}

export const CONTENTS = ['images', 'rootdir'];

export const GroupStep = ({ draft, change }: Props) => (
  <TextField
    name="vgname"
    label={word('name')}
    help={t('nameHelp')}
    value={draft.vgname}
    onChange={(vgname) => change({ vgname })}
    isRequired
  />
);

function DiscardOption({ draft, change }: Props) {
  const lun = useLun(draft.wwid).data;
  if (!canDiscard(lun) && !draft.discard) return null;
  return (
    <Checkbox
      id="wizard-discard"
      label={t('discard')}
      description={t('discardHelp')}
      isChecked={!!draft.discard}
      onChange={(_, discard) => change({ discard })}
    />
  );
}

/** Offered if some node is not known to see the LUN, such as one that only votes. */
function NodesOption({ draft, change }: Props) {
  const san = useSan().data;
  const seeing = Object.keys(san?.luns.find(({ wwid }) => wwid === draft.wwid)?.nodes ?? {});
  if (!draft.nodes && (!seeing.length || seeing.length === san?.nodes.length)) return null;
  return (
    <Checkbox
      id="wizard-nodes"
      label={t('onlySome', { nodes: list(draft.nodes ?? seeing) })}
      description={whyLeftOut(san?.nodes ?? [], seeing)}
      isChecked={!!draft.nodes}
      onChange={(_, isLimited) => change({ nodes: isLimited ? seeing : undefined })}
    />
  );
}

export const StorageStep = ({ draft, change }: Props) => (
  <>
    <TextField
      name="storage"
      label="ID"
      help={t('idHelp')}
      value={storageId(draft)}
      onChange={(storage) => change({ storage })}
      isRequired
    />
    <Checkboxes
      name="content"
      label={word('content')}
      options={CONTENTS.map((value) => ({ value, label: contentLabel(value) }))}
      value={draft.content}
      onChange={(content) => change({ content })}
    />
    <Checkbox
      id="wizard-thin"
      label={labels('thin')}
      description={hints('thin')}
      isChecked={!!draft.thin}
      onChange={(_, thin) => change({ thin })}
    />
    <Checkbox
      id="wizard-snapshots"
      isDisabled={draft.thin}
      label={t('snapshots')}
      description={!draft.thin && t('snapshotsHelp')}
      isChecked={!!(draft.snapshots || draft.thin)}
      onChange={(_, snapshots) => change({ snapshots })}
    />
    <DiscardOption draft={draft} change={change} />
    <NodesOption draft={draft} change={change} />
    {!signatureToErase(draft) && (
      <Checkbox
        id="wizard-test"
        label={t('testFirst')}
        description={t('testFirstHelp')}
        isChecked={!draft.skipsTest}
        onChange={(_, isWanted) => change({ skipsTest: !isWanted })}
      />
    )}
  </>
);

export function CheckStep({ check: { data, error, objections, isChecking, again } }: { check: Check }) {
  return (
    <div className="stack" role="status">
      {isChecking && <StateText state="running">{t('checking')}</StateText>}
      <ErrorNote error={error} />
      {data &&
        Object.entries(objections).map(([field, text]) => (
          <StateText key={field} state="failed">
            {text}
          </StateText>
        ))}
      {data?.nodes.map(({ node, ok, reason = '', reason_msg, n_active, n_paths, size: bytes = 0 }) => (
        <StateText
          key={node}
          state={ok ? 'ok' : 'failed'}
          why={
            ok
              ? t('nodeOk', { n: n_active, all: n_paths, size: size(bytes) })
              : reasonText(reason, reason_msg)
          }
        >
          {node}
        </StateText>
      ))}
      {data?.nodes.some(({ ok, n_paths }) => ok && n_paths === 1) && (
        <StateText state="warning" why={sanText('onePathAdvice')}>
          {sanText('onePath')}
        </StateText>
      )}
      {(error ?? data?.ok === 0) && (
        <div>
          <Button variant="secondary" size="sm" onClick={again}>
            {word('checkAgain')}
          </Button>
        </div>
      )}
    </div>
  );
}
