using System.Runtime.InteropServices;

namespace Raft.Actors.Protocol.Serialization;

/// <summary>
/// Serializes the membership messages whose layouts are too long to define inline in <see cref="MessageTable"/>.
/// </summary>
internal static class MembershipFormat
{
    // The smallest encoded member status, in bytes. It covers the server ID, the absent strings, the entry kind, the version
    // and two counts.
    private const int MinimumMemberSize = 8;

    public static AddVoter AddVoter(ref Fields f, AddVoter? m)
    {
        var server = f.Server(m?.Server);
        var previous = f.Index(m?.PreviousIndex);
        return new(server, f.Text(m?.Address))
        {
            PreviousIndex = previous,
            CatchUpTimeout = f.OptionalTime(m?.CatchUpTimeout),
            Force = f.Bool(m?.Force),
        };
    }

    public static AddNonvoter AddNonvoter(ref Fields f, AddNonvoter? m)
    {
        var server = f.Server(m?.Server);
        var previous = f.Index(m?.PreviousIndex);
        return new(server, f.Text(m?.Address)) { PreviousIndex = previous, Force = f.Bool(m?.Force) };
    }

    public static ServerDescription Description(ref Fields f, ServerDescription? m) => new(
        f.Server(m?.ServerId),
        f.Text(m?.Address),
        f.Int(m?.BootstrapExpect),
        f.Bool(m?.IsEmpty),
        f.Configuration(m?.Configuration))
    {
        BootstrapVotedFor = f.Server(m?.BootstrapVotedFor),
        IsNewcomer = f.Bool(m?.IsNewcomer),
        Journal = f.Journal(m?.Journal),
        LastEntry = (f.Index(m?.LastEntry.Term), f.Index(m?.LastEntry.Index)),
    };

    public static void Write(ref WireWriter writer, ConfigurationInfo message)
    {
        writer.Index(message.Index);
        ConfigurationCodec.Write(ref writer, message.Configuration);
        writer.Bool(message.IsCommitted);
        writer.Index(message.Members.Length);
        foreach (var member in message.Members)
        {
            writer.Server(member.ServerId);
            writer.OptionalText(member.Software);
            writer.Byte(member.HighestEntryKind);
            writer.Index(member.StateMachineVersion);
            writer.Index(member.UnsupportedTypeCount);
            writer.Index(member.UnsupportedTypes.Length);
            foreach (var name in member.UnsupportedTypes)
            {
                writer.Text(name);
            }

            writer.OptionalText(member.NotServing);
            writer.OptionalText(member.PendingPromotionReason);
        }
    }

    public static ConfigurationInfo ReadConfigurationInfo(ref WireReader reader)
    {
        var info = new ConfigurationInfo(reader.Index(), ConfigurationCodec.Read(ref reader), reader.Bool());
        var members = new MemberStatus[reader.Count(MinimumMemberSize)];
        for (var i = 0; i < members.Length; i++)
        {
            members[i] = new MemberStatus(reader.Server())
            {
                Software = reader.OptionalText(),
                HighestEntryKind = reader.Byte(),
                StateMachineVersion = reader.Int(),
                UnsupportedTypeCount = reader.Int(),
                UnsupportedTypes = ReadNames(ref reader),
                NotServing = reader.OptionalText(),
                PendingPromotionReason = reader.OptionalText(),
            };
        }

        return info with { Members = ImmutableCollectionsMarshal.AsImmutableArray(members) };
    }

    private static ImmutableArray<string> ReadNames(ref WireReader reader)
    {
        var names = new string[reader.Count(1)];
        for (var i = 0; i < names.Length; i++)
        {
            names[i] = reader.Text();
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(names);
    }
}
