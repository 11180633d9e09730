using Akka.Actor;
using Akka.Configuration;
using Raft.Actors.Settings;
using Raft.Partitions.Model;

namespace Raft.Persistence.Client;

/// <summary>The section <c>akka.persistence.raft</c>, checked. reference.conf says what each setting means.</summary>
internal sealed class EntitySettings
{
    public const string Path = "akka.persistence.raft";

    private const string CommandBytes = "system.raft.intake.max-command-bytes";

    private readonly Config _section;

    /// <exception cref="RaftConfigurationException">A setting is wrong; the message names it.</exception>
    public EntitySettings(Config config)
    {
        if (ConfigurationKeys.Unknown(config, Reference, Path, [$"{Path}.system", $"{Path}.dispatcher"]) is [var unknown, ..])
        {
            throw new RaftConfigurationException(unknown.ToString());
        }

        _section = config.WithFallback(Reference).GetConfig(Path);
        var system = _section.GetConfig("system").WithFallback($"akka.loglevel = {config.GetString("akka.loglevel", "INFO")}");
        (Name, Partitions) = (system.GetString("raft.group"), Read("partitions", key => _section.GetInt(key)));

        // Servers with different numbers must never form one group: some would acknowledge events that they do not store.
        Group = GroupOf(Name, Partitions);
        System = ConfigurationFactory.ParseString($"raft.group = {HoconText.Quote(Group)}").WithFallback(system);
        Contacts = [.. Read("contacts", key => _section.GetStringList(key))];
        WriteTimeout = Duration("write-timeout");
        ReadTimeout = Duration("read-timeout");
        ResendAfter = Duration("resend-after");
        Lanes = Read("lanes", key => _section.GetInt(key));
        MaxCommandBytes = Bytes(CommandBytes, 64 << 10, 1 << 30);
        MaxWaitingBytes = Bytes("max-waiting-bytes", MaxCommandBytes, 1 << 30);
        PageBytes = Bytes("page-bytes", 1 << 10, Math.Min(MaxCommandBytes / 2, Messages.EntityLimits.MaxPageBytes));

        Check(
            Partitions is >= 0 and <= PartitionMap.MaxPartitions, "partitions", Partitions,
            $"use 0 for one group, or up to {PartitionMap.MaxPartitions}");
        Check(Lanes is >= 1 and <= 64, "lanes", Lanes, "use 1 to 64");
        Check(
            ResendAfter < WriteTimeout && ResendAfter < ReadTimeout, "resend-after", ResendAfter,
            "must be below write-timeout and read-timeout");
        foreach (var contact in Contacts)
        {
            Check(
                Address.TryParse(contact, out var address) && address.HasGlobalScope, "contacts", contact,
                "must be an address such as akka.tcp://raft@10.0.0.1:4053");
        }

        var server = System.GetString("raft.server-id", string.Empty);
        Check(
            HasServer != string.IsNullOrEmpty(server), "system.raft.server-id", server,
            $"set either this, for a process with a server, or {Path}.contacts, for one without");
        Check(
            HasServer || System.HasPath("akka.remote.dot-netty.tcp.hostname"), "system.akka.remote.dot-netty.tcp.hostname",
            string.Empty, "name the host at which the servers reach this process");
    }

    public static Config Reference { get; } =
        ConfigurationFactory.FromResource("Raft.Persistence.reference.conf", typeof(EntitySettings).Assembly);

    /// <summary>The configuration of the actor system that talks to the group.</summary>
    public Config System { get; }

    /// <summary><c>raft.group</c> as the user has set it.</summary>
    public string Name { get; }

    /// <summary>The only group, or the map's group with the number of partitions, such as <c>entities-16</c>.</summary>
    public string Group { get; }

    public ImmutableArray<string> Contacts { get; }

    public bool HasServer => Contacts.IsEmpty;

    /// <summary>0: one ordinary group.</summary>
    public int Partitions { get; }

    public TimeSpan WriteTimeout { get; }

    public TimeSpan ReadTimeout { get; }

    public TimeSpan ResendAfter { get; }

    public int Lanes { get; }

    public int MaxCommandBytes { get; }

    /// <summary>The room for writes in a command.</summary>
    public int MaxWriteBytes => MaxCommandBytes - Messages.EntityLimits.AppendOverhead;

    public int MaxWaitingBytes { get; }

    public int PageBytes { get; }

    public static string GroupOf(string name, int partitions) => partitions > 0 ? $"{name}-{partitions}" : name;

    private static void Check(bool holds, string key, object value, string rule) =>
        RaftSettings.Check(holds, $"{Path}.{key}", value, rule);

    private TimeSpan Duration(string key)
    {
        var duration = Read(key, path => _section.GetTimeSpan(path, allowInfinite: false));
        Check(duration > TimeSpan.Zero && duration <= TimeSpan.FromDays(1), key, duration, "must be above zero, at most a day");
        return duration;
    }

    private int Bytes(string key, int least, int most)
    {
        var bytes = Read(key, path => _section.GetByteSize(path, 0)) ?? 0;
        Check(bytes >= least && bytes <= most, key, bytes, $"use {least} to {most} bytes");
        return (int)bytes;
    }

    private T Read<T>(string key, Func<string, T> read)
    {
        try
        {
            return read(key);
        }
        catch (Exception error)
        {
            throw new RaftConfigurationException($"{Path}.{key} = '{_section.GetValue(key)}': {error.Message}", error);
        }
    }
}
