import { catalogue } from '../../i18n';

export const t = catalogue({
  unknown: [
    'The cluster has no node {node}',
    'Der Cluster hat keinen Knoten {node}',
    '集群中没有节点 {node}',
    'У кластері немає вузла {node}',
  ],
  since: ['since', 'seit', '始于', 'з'],
  offlineHelp: [
    '{local} has lost contact with it. Below is what was last known.',
    '{local} hat den Kontakt verloren. Unten steht der letzte bekannte Stand.',
    '{local} 已与其失去联系。以下是最后已知的状态。',
    '{local} втратив із ним зв’язок. Нижче — останні відомі дані.',
  ],
  check: ['Check all now', 'Jetzt alles prüfen', '立即全部检查', 'Перевірити все зараз'],
  noStorages: [
    'No storage is enabled on this node.',
    'Auf diesem Knoten ist kein Speicher aktiviert.',
    '此节点上没有启用的存储。',
    'На цьому вузлі не ввімкнено жодного сховища.',
  ],
  latency: ['Answers in', 'Antwortzeit', '响应时间', 'Час відповіді'],
  checked: ['Checked', 'Geprüft', '检查时间', 'Перевірено'],
  workers: ['Workers', 'Worker', '工作进程', 'Робочі процеси'],
  noneHang: ['No worker hangs.', 'Kein Worker hängt.', '没有挂起的工作进程。', 'Завислих процесів немає.'],
  hang: [
    'Hanging in the kernel: {n} of at most {all}.',
    'Im Kernel hängen: {n} von höchstens {all}.',
    '在内核中挂起：{n} 个（上限 {all}）。',
    'Зависло в ядрі: {n} зі щонайбільше {all}.',
  ],
  othersWork: [
    'Other storages are not affected.',
    'Andere Speicher sind nicht betroffen.',
    '其他存储不受影响。',
    'Інших сховищ це не стосується.',
  ],
});
