namespace Raft.AspNetCore.Contracts;

/// <summary>The result of a put, a renewal or a transaction. Only a put reports whether it replaced a value.</summary>
internal sealed record KeyWritten(long Version, long Term, bool? Replaced = null) : DoneResult;

internal sealed record KeyIncremented(long Value, long? TtlMs, long Version, long Term) : DoneResult;

internal sealed record KeyDeleted(bool Deleted, long Term) : DoneResult;

internal sealed record PrefixDeleted(long Deleted, bool Truncated, long Term) : DoneResult;

internal sealed record QuotaView(long Keys, long UsedBytes, long QuotaBytes);

internal sealed record QuotaResult(long QuotaBytes) : DoneResult;

/// <summary>The data of an event of <c>GET /watch</c>. The server writes it in chunks, without this record.</summary>
internal sealed record WatchEvent(string? Key, byte[]? Value, bool Expired, string? Reason);
