using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Keys;
using Raft.AspNetCore.Requests;
using Raft.Host.Http;
using Raft.Tables.Inspection;
using Raft.Tests.Documentation;

namespace Raft.Tests.AspNetCore.Contracts;

/// <summary>Compares the schemas of the hand-written OpenAPI document with the records that the endpoints use.</summary>
public sealed class OpenApiSchemaTests
{
    private static readonly JsonNode Document =
        JsonNode.Parse(File.ReadAllText(Path.Combine(RepositoryFiles.Root, "Raft.Host/Http/openapi.json")))!;

    private static readonly Dictionary<string, Type> Records = new()
    {
        ["put /kv/{key}"] = typeof(KeyWritten),
        ["patch /kv/{key}"] = typeof(KeyWritten),
        ["post /kv/{key}"] = typeof(KeyIncremented),
        ["delete /kv/{key}"] = typeof(KeyDeleted),
        ["get /kv"] = typeof(KeyPage),
        ["post /kv"] = typeof(KeyWritten),
        ["delete /kv"] = typeof(PrefixDeleted),
        ["post /import"] = typeof(RowWriteReport),
        ["get /quota"] = typeof(QuotaView),
        ["put /quota"] = typeof(QuotaResult),
        ["post /sessions"] = typeof(SessionResult),
        ["put /sessions/{id}"] = typeof(DoneResult),
        ["delete /sessions/{id}"] = typeof(DoneResult),
    };

    // Only administrative requests can be redundant. A transaction inherits three fields, which it refuses.
    private static readonly string[] Undocumented =
        ["ErrorBody.redundant", "Operation.plainKey", "Operation.expiresAt", "Operation.version"];

    [Fact]
    public void Each_JSON_response_has_the_fields_of_its_record()
    {
        var schemas = (
            from path in Document["paths"]!.AsObject()
            from operation in path.Value!.AsObject()
            where operation.Key != "parameters"
            from response in operation.Value!["responses"]!.AsObject()
            let schema = response.Value!["content"]?["application/json"]?["schema"]
            where response.Key.StartsWith('2') && schema is not null
            select KeyValuePair.Create($"{operation.Key} {path.Key}", schema)).ToDictionary();

        Assert.Equal(Records.Keys.Order(), schemas.Keys.Order());
        Assert.All(schemas, static schema => AssertMatches(schema.Value, Records[schema.Key]));
    }

    [Theory]
    [InlineData("Error", typeof(ErrorBody))]
    [InlineData("Operation", typeof(TransactionEndpoint.Operation))]
    public void Named_schema_has_the_fields_of_its_record(string name, Type record) =>
        AssertMatches(Document["components"]!["schemas"]![name]!, record);

    private static void AssertMatches(JsonNode schema, Type type)
    {
        schema = schema["$ref"] is { } reference ? Document["components"]!["schemas"]![$"{reference}".Split('/')[^1]]! : schema;
        var contract = JsonSerializerOptions.Web.GetTypeInfo(Nullable.GetUnderlyingType(type) ?? type);
        Assert.Equal(SchemaTypeOf(contract), $"{schema["type"]} {schema["format"]}".TrimEnd());
        if (contract.Kind == JsonTypeInfoKind.Enumerable)
        {
            AssertMatches(schema["items"]!, contract.ElementType!);
        }
        else if (contract.Kind == JsonTypeInfoKind.Object)
        {
            var documented = schema["properties"]!.AsObject();
            var fields = contract.Properties.Where(field => !Undocumented.Contains($"{type.Name}.{field.Name}")).ToList();
            Assert.Equal(fields.Select(static field => field.Name).Order(), documented.Select(static field => field.Key).Order());
            Assert.All(fields, field => AssertMatches(documented[field.Name]!, field.PropertyType));
        }
    }

    private static string SchemaTypeOf(JsonTypeInfo contract) => (contract.Kind, contract.Type.Name) switch
    {
        (JsonTypeInfoKind.Object, _) => "object",
        (JsonTypeInfoKind.Enumerable, _) => "array",
        (_, nameof(Int32)) => "integer",
        (_, nameof(Int64)) => "integer int64",
        (_, nameof(DateTime)) => "string date-time",
        (_, "Byte[]") => "string byte",
        (_, var name) => name.ToLowerInvariant(),
    };
}
