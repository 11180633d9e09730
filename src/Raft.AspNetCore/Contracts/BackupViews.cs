using Raft.Backups;

namespace Raft.AspNetCore.Contracts;

/// <summary>A group's log archive in a status.</summary>
internal sealed record ArchiveView(
    double? LagSeconds, DateTimeOffset? RestorableFrom, DateTimeOffset? RestorableTo, string? Problem, string? NotArchived,
    string? Loss, string? RetentionProblem, string Summary);

internal sealed record PeriodList(IReadOnlyList<ArchivePeriod> Periods);

internal sealed record CommandList(IReadOnlyList<ArchivedCommand> Commands, bool IsAtLimit);

internal sealed record PreviewList(RestorePreview[] Groups);

internal sealed record BaseList(IReadOnlyList<string> Bases);

internal sealed record CloseResult(string Closed);

internal sealed record InitResult(IReadOnlyList<string> Initialized);

internal sealed record CancelResult(IReadOnlyList<string> Cancelled);

internal sealed record EraseResult(
    IReadOnlyList<string> Erased, DateTimeOffset? ArchiveKeepsUntil, IReadOnlyList<string>? ArchiveKeepsUntilDeleted);
