using Akka.Configuration;
using Akka.Configuration.Hocon;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Raft.Hosting;
using Raft.Tests.Documentation;

namespace Raft.Tests.Hosting;

/// <summary>Tests reading settings from appsettings.json and the environment.</summary>
public sealed class RaftConfigurationTests
{
    [Fact]
    public void Every_reference_conf_setting_has_an_IConfiguration_key()
    {
        var all = Leaves("raft", HostingDefaults.Config.WithFallback(RaftSettings.DefaultConfig()).GetValue("raft")).ToArray();
        var config = Read([.. all.Select(static one => $"{one.Path[5..].Replace("-", "").Replace('.', ':')}={one.Text}")]);

        Assert.InRange(all.Length, 80, 1000);
        Assert.Equal(all.Order(), Leaves("raft", config.GetValue("raft")).Order());

        static IEnumerable<(string Path, string Text)> Leaves(string path, HoconValue value) =>
            value.IsObject() ? value.GetObject().Items.SelectMany(item => Leaves($"{path}.{item.Key}", item.Value))
            : value.IsString() ? [(path, value.GetString())]
            : [];
    }

    [Fact]
    public void Documented_JSON_and_HOCON_examples_are_equivalent()
    {
        using var json = new MemoryStream(System.Text.Encoding.UTF8.GetBytes(Block("json")));
        var config = Read(new ConfigurationBuilder().AddJsonStream(json).Build());

        Assert.Equal(RaftSettings.Create(Block("hocon"), "locks"), RaftSettings.Create(config, "locks"));

        static string Block(string language) => string.Join('\n', RepositoryFiles.Lines("docs/reference/settings.md")
            .SkipWhile(line => line != "```" + language).Skip(1).TakeWhile(static line => line != "```"));
    }

    [Fact]
    public void Values_follow_dotnet_configuration_conventions()
    {
        var config = Read(
            "SERVERID=n1", "ElectionTimeout=00:00:01.5", "PreVote=False", "Storage:Provider=Files",
            @"Storage:Directory=/c\a ""b"" ${c}", "Servers:n1=[::1]:1", "Servers:n2:Address=b:2", "Servers:n2:Suffrage=Nonvoter",
            "ObjectFormats:0=Json", "Hocon=raft { pre-vote = on, snapshots.retain = 7 }");

        var (server, storage) = (RaftSettings.Create(config), RaftStorageSettings.Create(config));
        Assert.Equal((1.5, false, 7), (server.ElectionTimeout.TotalSeconds, server.PreVote, server.Snapshots.Retain));
        Assert.Equal((@"/c\a ""b"" ${c}", StorageProvider.Files), (storage.Directory, storage.Provider));
        Assert.Equal(["json"], config.GetStringList("raft.object-formats"));
        Assert.Equal(
            [("akka.tcp://raft@[::1]:1", Suffrage.Voter), ("akka.tcp://raft@b:2", Suffrage.Nonvoter)],
            server.InitialConfiguration.Servers.Select(static one => (one.Address, one.Suffrage)));
    }

    [Theory]
    [InlineData("100MiB", 100L << 20)]
    [InlineData("2147483648", 1L << 31)]
    public void Size_whose_default_is_a_bare_number_accepts_any_size(string text, long bytes) =>
        Assert.Equal(bytes, RaftSettings.Create(Read("ServerId=n1", $"Transactions:Quota={text}")).Transactions.Quota);

    [Theory]
    [InlineData(@"D:\data")]
    [InlineData("D:/data")]
    public void Directory_with_a_drive_letter_is_accepted_only_on_Windows(string directory)
    {
        var error = Record.Exception(() => RaftStorageSettings.Create(Read("ServerId=n1", $"Storage:Directory={directory}")));

        Assert.Equal(OperatingSystem.IsWindows() ? null : typeof(RaftConfigurationException), error?.GetType());
    }

    [Fact]
    public void Server_list_in_a_single_value_replaces_individually_configured_servers() => Assert.Equal(
        ["x", "y"],
        RaftSettingsReader.ServersOf(Read("Servers:n1=a:1", "Servers=x@b:1, y@c:1")).Servers.Select(static one => one.Id.Value));

    [Fact]
    public void Server_with_a_separate_listen_address_advertises_its_listed_address()
    {
        var tcp = Read("ServerId=n2", "Servers=n1@a:1,n2@b:2", "Listen=0.0.0.0:3").GetConfig("akka.remote.dot-netty.tcp");

        Assert.Equal(
            ("0.0.0.0", 3, "b", 2),
            (tcp.GetString("hostname"), tcp.GetInt("port"), tcp.GetString("public-hostname"), tcp.GetInt("public-port")));
    }

    [Theory]
    [InlineData("HartbeatTimeout=1s", "Raft:HartbeatTimeout is not a known setting; the closest match is Raft:HeartbeatTimeout")]
    [InlineData("Unknown:Interval=1s", "Raft:Unknown is not a known setting")]
    [InlineData("Hocon=raft.unknown { interval = 1s }", "In HOCON, raft.unknown is not a known setting")]
    [InlineData("HeartbeatTimeout=5", "Raft:HeartbeatTimeout = '5': use a duration")]
    [InlineData("PreVote=maybe", "Raft:PreVote = 'maybe': use true or false")]
    [InlineData("Snapshots:Retain=many", "Raft:Snapshots:Retain = 'many': use a whole number")]
    [InlineData("Watch:MaxBytes=much", "Raft:Watch:MaxBytes = 'much'")]
    [InlineData("Admission:DiskReserve=", "Raft:Admission:DiskReserve = '': use a size")]
    [InlineData("Admission:DiskReserve=16EiB", "Raft:Admission:DiskReserve = '16EiB': use a size")]
    [InlineData("Backup:Interval=24:00:00", "Raft:Backup:Interval = '24:00:00': use a duration")]
    [InlineData("Backup:Url=s3://key:secret@bucket", "Raft:Backup:Url = 's3:…': must not contain credentials")]
    [InlineData("Backup:EncryptionKey=secret", "Raft:Backup:EncryptionKey: key 1 is not 32 bytes")]
    [InlineData("Backup:EncryptionKeyFile=secret", "Raft:Backup:EncryptionKeyFile must be the path of a file")]
    [InlineData("Backup:Url=me@nas:/backups", "Raft:Backup:Url = 'me@nas:…': is not a path")]
    [InlineData("Backup:Url=~/backups", "Raft:Backup:Url = '~…': is not a path")]
    [InlineData("Storage:Directory=file:///data", "Raft:Storage:Directory = 'file:…': is not a path")]
    [InlineData("Storage:Directory=$HOME/data", "Raft:Storage:Directory = '$…': is not a path")]
    [InlineData("Groups:eu.locks:DiskDispatcher:Throughput=2", "Raft:Groups:eu.locks:DiskDispatcher: this setting is shared")]
    [InlineData("Storage=data", "Raft:Storage is a section")]
    [InlineData("Storage:Provider=Tape", "Raft:Storage:Provider = 'tape'")]
    [InlineData("ServerId=", "Raft:ServerId = ''")]
    [InlineData("ServerId=n9", "Raft:Servers has no address of server 'n9' to listen at; add it, or set Raft:Address")]
    [InlineData("Servers:n2=host", "Raft:Servers:n2 = 'host': use host and port")]
    [InlineData("Servers:n2=http://host:80", "Raft:Servers:n2 = 'http://host:80': use host and port")]
    [InlineData(
        "Servers:n2:Adress=a:1", "Raft:Servers:n2:Adress is not a known setting; the closest match is Raft:Servers:n2:Address")]
    [InlineData("Groups:EU.LOCKS:Snapshots:Retain=0", "Raft:Groups:eu.locks:Snapshots:Retain = '0'")]
    [InlineData("Groups:eu.locks:Tls:Insecure=true",
        "Raft:Groups:eu.locks:Tls: this setting is shared by all groups; move it to Raft:Tls")]
    [InlineData("Groups:lock:PreVote=true", "Raft:Groups:lock: the process has no such group, only eu.locks")]
    [InlineData("Group=lock", "Raft:Group = 'lock': is not listed in Raft:Groups (eu.locks)")]
    [InlineData("Types:0=No.Such, Thing", "Raft:Types: the type 'No.Such, Thing' was not found")]
    [InlineData("Tls:Certificate=/no/such.pfx", "Raft:Tls:Certificate = '/no/such.pfx'")]
    [InlineData("Tls:Authority=authority.pem", "Raft:Tls:Certificate = '': set it to this process's .pfx file")]
    [InlineData("Hocon=raft.prevote = on", "In HOCON, raft.prevote is not a known setting; the closest match is raft.pre-vote")]
    [InlineData("ClientOnly=true", "Raft:Address: not set; set the address")]
    public void Invalid_setting_fails_startup_with_an_error_that_names_its_path(string setting, string expected)
    {
        using var services = new ServiceCollection().AddLogging()
            .AddSingleton<IConfiguration>(Of("ServerId=n1", "Servers:n1=127.0.0.1:0", setting))
            .AddRaft(static raft => raft.AddLocks("eu.locks"))
            .BuildServiceProvider();

        var exception = Assert.Throws<RaftConfigurationException>(services.GetRequiredService<RaftClient>);

        Assert.StartsWith(expected, exception.Message, StringComparison.Ordinal);
    }

    internal static IConfigurationRoot Of(params string[] settings) =>
        new ConfigurationBuilder().AddCommandLine([.. settings.Select(static setting => $"Raft:{setting}")]).Build();

    private static Config Read(params string[] settings) => Read(Of(settings));

    private static Config Read(IConfigurationRoot root) => new SectionReader(
        root.GetSection("Raft"), "raft", ["stock", "locks"], HostingDefaults.Config, RuntimeSettings.Records, Config.Empty)
        .Read();
}
