using Raft.Fuzz.Running;
using Raft.Messages;

namespace Raft.Fuzz.Targets;

/// <summary>Creates fuzz targets by name. The targets that need servers share one group.</summary>
internal sealed class TargetList : IAsyncDisposable
{
    private static readonly Dictionary<string, Func<TargetList, Task<IFuzzTarget>>> ByName = new(StringComparer.Ordinal)
    {
        ["messages"] = static _ => Task.FromResult<IFuzzTarget>(new MessageTarget()),
        ["json"] = static _ => Task.FromResult<IFuzzTarget>(new PayloadTarget(PayloadFormat.Json)),
        ["hyperion"] = static _ => Task.FromResult<IFuzzTarget>(new PayloadTarget(PayloadFormat.Hyperion)),
        ["rows"] = static _ => Task.FromResult<IFuzzTarget>(new RowTarget()),
        ["inbound-filter"] = static _ => Task.FromResult<IFuzzTarget>(new InboundFilterTarget()),
        ["transport"] = static list => Task.FromResult<IFuzzTarget>(list._transport ??= new TransportTarget()),
        ["wire"] = static async list => new WireTarget(await list.ServersAsync()),
        ["http"] = static async list => new HttpTarget(await list.ServersAsync()),
    };

    private FuzzedServers? _servers;
    private TransportTarget? _transport;

    /// <summary>The names of all targets, in the recommended order.</summary>
    public static IReadOnlyCollection<string> Names => ByName.Keys;

    /// <summary>The names of the targets that have a <see cref="Corpus"/>.</summary>
    public static IReadOnlyCollection<string> Guided { get; } = ["messages", "json", "hyperion", "rows", "inbound-filter"];

    /// <summary>Creates a target.</summary>
    /// <exception cref="FormatException">No target has this name.</exception>
    public Task<IFuzzTarget> FindAsync(string name) => ByName.TryGetValue(name, out var create)
        ? create(this)
        : throw new FormatException($"unknown target '{name}'");

    /// <inheritdoc />
    public async ValueTask DisposeAsync()
    {
        _servers?.Dispose();
        if (_transport is not null)
        {
            await _transport.DisposeAsync();
        }
    }

    private async Task<FuzzedServers> ServersAsync() => _servers ??= await FuzzedServers.StartAsync();
}
