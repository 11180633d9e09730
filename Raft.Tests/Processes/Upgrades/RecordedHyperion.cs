using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>
/// Records and reads a server whose log has commands that Hyperion has serialized. They are not the depot's, because Hyperion
/// stores the name of a type's assembly. Recordings contain these types and values, so do not move, rename or change them.
/// </summary>
internal static class RecordedHyperion
{
    private const string Tarball = "hyperion.tar.gz";
    private const string Responses = "hyperion.txt";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private static readonly Parcel[] Commands =
    [
        new("Grüße 😀", Content: null, [], []),
        new(
            "nested", new Parcel("inner", -1.5d, [], []), [Fragility.Glass, Fragility.None],
            new() { ["kg"] = 2.50m, ["m"] = -1 }),
        new("private", new Seal(42), [], []),
        new(
            "primitives",
            new Label(
                true, 'ß', -8, 200, -16, 60_000, -32, uint.MaxValue, long.MinValue, ulong.MaxValue, 0.25f, [1, 2, 255],
                new Guid(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11), new DateTime(2001, 2, 3, 4, 5, 6, DateTimeKind.Utc),
                new DateTimeOffset(2001, 2, 3, 4, 5, 6, TimeSpan.FromMinutes(330)), TimeSpan.FromMinutes(-90), ["a", "b"]),
            [],
            []),
    ];

    private enum Fragility
    {
        None = 0,
        Glass = 7,
    }

    public static async Task RecordAsync(string folder)
    {
        using var directory = new TemporaryDirectory();
        await WithServerAsync(directory, async client =>
        {
            foreach (var command in Commands)
            {
                await client.ApplyAsync(command);
            }

            await File.WriteAllTextAsync(Path.Combine(folder, Responses), (string?)(await client.ReadAsync("all")).Result);
        });
        await DataTarball.PackAsync(directory.Path, Path.Combine(folder, Tarball));
    }

    public static async Task ReadAsync(string folder)
    {
        using var directory = new TemporaryDirectory();
        await DataTarball.UnpackAsync(Path.Combine(folder, Tarball), directory.Path);
        await WithServerAsync(directory, async client =>
        {
            var replayed = (string?)(await client.ReadAsync("all")).Result;

            // Without a snapshot, the state can only have come from the commands.
            Assert.Equal(0, (await client.RequestAsync<RaftStatus>(new GetStatus())).Snapshot.Index);
            Assert.Equal(await File.ReadAllTextAsync(Path.Combine(folder, Responses)), replayed);
            Assert.Equal(string.Concat(Commands.Select(Describe)), replayed);
        });
    }

    private static string Describe(object? command) => $"{System.Text.Json.JsonSerializer.Serialize(command)}\n";

    private static async Task WithServerAsync(TemporaryDirectory directory, Func<RaftClient, Task> work)
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings
        {
            DisableDefaults = true,
            EnvironmentName = Environments.Development,
            Args =
            [
                "Raft:ServerId=one", "Raft:Servers=one@127.0.0.1:0", $"Raft:Storage:Directory={directory.Path}",
                "Raft:ObjectFormats:0=hyperion", "Raft:Snapshots:ThresholdApplyTime=0s",
            ],
        });
        builder.Services.AddRaft(static raft => raft.AddGroup<Parcels>("parcels", typeof(Parcel), typeof(Seal), typeof(Label)));
        using var host = builder.Build();
        await host.StartAsync().WaitAsync(Timeout);
        try
        {
            await work(new RaftClient(host.Services.GetRequiredService<RaftClient>().Actor, Timeout));
        }
        finally
        {
            await host.StopAsync();
        }
    }

    private sealed record Parcel(string Name, object? Content, List<Fragility> Warnings, Dictionary<string, decimal> Measures);

    private sealed record Label(
        bool A, char B, sbyte C, byte D, short E, ushort F, int G, uint H, long I, ulong J, float K, byte[] L, Guid M, DateTime N,
        DateTimeOffset O, TimeSpan P, ImmutableArray<string> Q);

    private sealed class Seal(int number)
    {
        private readonly int _number = number;

        public string Text => $"seal {_number}";
    }

    private sealed class Parcels : IStateMachine
    {
        private string _lines = "";

        public object? Apply(in Command command) => _lines += Describe(command.Value);

        public object? Query(object query) => _lines;

        public IStateMachineSnapshot TakeSnapshot()
        {
            var bytes = Encoding.UTF8.GetBytes(_lines);
            return StreamSnapshot.Canonical(stream => stream.Write(bytes), "parcels/1");
        }

        public IStateMachineRestore BeginRestore() =>
            StreamRestore.Of(static stream => new StreamReader(stream).ReadToEnd(), lines => _lines = lines);
    }
}
