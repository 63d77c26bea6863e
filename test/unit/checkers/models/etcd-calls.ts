/** Requests and responses in the form of etcd's robustness tests. */
export const get = (Start: string, more = {}) => ({ Type: 'range-operation', Range: { Start, ...more } });
export const put = (Key: string, Value: string, LeaseID: number | string = 0) => ({
  Type: 'put-operation',
  Put: { Key, Value: { Value }, LeaseID },
});
export const remove = (Key: string) => ({ Type: 'delete-operation', Delete: { Key } });

export const range = (Start: string, more = {}) => ({ Type: 'range', Range: { Start, ...more } });
export const txn = (
  OperationsOnSuccess: object[],
  Conditions: object[] = [],
  OperationsOnFailure = null,
) => ({
  Type: 'txn',
  Txn: { Conditions, OperationsOnSuccess, OperationsOnFailure },
});
export const grant = (LeaseID: number | string) => ({ Type: 'leaseGrant', LeaseGrant: { LeaseID } });
export const revoke = (LeaseID: number | string) => ({ Type: 'leaseRevoke', LeaseRevoke: { LeaseID } });
export const compact = (Revision: number) => ({ Type: 'compact', Compact: { Revision } });

export const found = (...entries: [key: string, value: string, modified: number, version?: number][]) => ({
  KVs: entries.map(([Key, Value, ModRevision, Version = 0]) => ({
    Key,
    Value: { Value },
    ModRevision,
    Version,
  })),
  Count: entries.length,
});
export const done = (Revision: number, Results: object[] = [{}], Failure = false) => ({
  Revision,
  Txn: { Failure, Results },
});
