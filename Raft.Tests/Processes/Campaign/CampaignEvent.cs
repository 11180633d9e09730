using System.Text.Json;

namespace Raft.Tests.Processes.Campaign;

/// <summary>The kind of a line in a campaign's history.</summary>
internal enum EventKind
{
    Write,
    LinearizableRead,
    FollowerRead,
    LeaseRead,
    BoundedRead,
    StaleRead,

    /// <summary>A watch begins after <see cref="CampaignEvent.Version"/>.</summary>
    WatchStart,

    /// <summary>A watch delivered a write.</summary>
    Change,

    /// <summary>A fault, which <see cref="CampaignEvent.Value"/> describes.</summary>
    Fault,
}

/// <summary>One line of a campaign's history.</summary>
/// <param name="Kind">The operation.</param>
/// <param name="Client">The client, which makes one call at a time.</param>
/// <param name="Server">The server that was called.</param>
/// <param name="Call">When the call began, in microseconds on the campaign's monotonic clock.</param>
/// <param name="Return">When the call ended, on the same clock.</param>
internal sealed record CampaignEvent(EventKind Kind, string Client, string Server, long Call, long Return)
{
    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        Converters = { new System.Text.Json.Serialization.JsonStringEnumConverter(JsonNamingPolicy.CamelCase) },
    };

    public KnownOutcome Outcome { get; init; }

    public string? Key { get; init; }

    /// <summary>The value that was written or read. No value is written twice. It is null if the key did not exist.</summary>
    public string? Value { get; init; }

    /// <summary>The revision at which the value was written; 0 unless the outcome is known and the key exists.</summary>
    public long Version { get; init; }

    public override string ToString() => JsonSerializer.Serialize(this, Options);
}
