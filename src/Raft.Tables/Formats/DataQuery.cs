namespace Raft.Tables.Formats;

/// <summary>The kind of data that a <see cref="DataQuery"/> reads.</summary>
internal enum DataSubject
{
    Summary,
    Rows,
    History,
    Timers,
    Outbox,
}

/// <summary>An operator's query for a typed state machine's data. It runs none of the application's code.</summary>
internal sealed record DataQuery(DataSubject Subject)
{
    public const int MaxLimit = 1000;

    /// <summary>The HTTP header for a cursor that is too long for a URL, because it contains a long key.</summary>
    public const string CursorHeader = "Raft-Cursor";

    /// <summary>Where the previous page ended; null for the first page.</summary>
    public byte[]? After { get; init; }

    public int Limit { get; init; } = 100;

    public string? Table { get; init; }

    /// <summary>The only row's key, timer's name or message's ID.</summary>
    public string? Id { get; init; }

    public bool IsParked { get; init; }

    /// <summary>The type of the message, or of the timer's command, with or without its namespace.</summary>
    public string? Type { get; init; }

    public string? OrderingKey { get; init; }

    /// <summary>The start of the timers' names.</summary>
    public string? Prefix { get; init; }

    public bool OmitsBodies { get; init; }
}
