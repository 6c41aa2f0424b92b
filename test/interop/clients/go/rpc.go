package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"connectrpc.com/connect"
	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	pb "millrace/v1alpha1"
	"millrace/v1alpha1/millracev1alpha1connect"
)

func appendRequest(topic string, values []string) *pb.AppendRequest {
	records := &pb.PlainRecords{}
	for _, value := range values {
		records.Records = append(records.Records, &pb.PlainRecord{Value: []byte(value)})
	}
	return &pb.AppendRequest{Topic: topic, Body: &pb.AppendRequest_Records{Records: records}}
}

func readRequest(topic string, live bool) *pb.ReadRequest {
	from := &pb.StartPosition{Position: &pb.StartPosition_Earliest{Earliest: true}}
	return &pb.ReadRequest{Topic: topic, From: from, Format: pb.Format_FORMAT_RECORDS, Live: live, AcceptsGaps: true}
}

func printRecords(response *pb.ReadResponse) {
	for _, record := range response.GetRecords().GetRecords() {
		fmt.Printf("%d %s\n", record.Offset, record.Value)
	}
}

type connectClient struct {
	log millracev1alpha1connect.LogServiceClient
}

// newConnect uses HTTP/2, which Go chooses by default with TLS and has to be asked for without it.
func newConnect(address string) client {
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	httpClient := &http.Client{Transport: &http.Transport{Protocols: protocols}}
	return connectClient{millracev1alpha1connect.NewLogServiceClient(httpClient, "http://"+address)}
}

func (c connectClient) append(topic string, values []string) error {
	_, err := c.log.Append(context.Background(), connect.NewRequest(appendRequest(topic, values)))
	return err
}

func (c connectClient) read(topic string) error {
	return c.stream(context.Background(), readRequest(topic, false))
}

func (c connectClient) wait(ctx context.Context, topic string) error {
	return c.stream(ctx, readRequest(topic, true))
}

func (c connectClient) stream(ctx context.Context, request *pb.ReadRequest) error {
	stream, err := c.log.Read(ctx, connect.NewRequest(request))
	if err != nil {
		return err
	}
	for stream.Receive() {
		printRecords(stream.Msg())
	}
	if err := stream.Err(); err != nil {
		return err
	}
	return stream.Close()
}

func (connectClient) code(err error) string {
	return connect.CodeOf(err).String()
}

type grpcClient struct {
	log pb.LogServiceClient
}

func newGrpc(address string) client {
	connection, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		panic(err)
	}
	return grpcClient{pb.NewLogServiceClient(connection)}
}

func (c grpcClient) append(topic string, values []string) error {
	_, err := c.log.Append(context.Background(), appendRequest(topic, values))
	return err
}

func (c grpcClient) read(topic string) error {
	return c.stream(context.Background(), readRequest(topic, false))
}

func (c grpcClient) wait(ctx context.Context, topic string) error {
	return c.stream(ctx, readRequest(topic, true))
}

func (c grpcClient) stream(ctx context.Context, request *pb.ReadRequest) error {
	stream, err := c.log.Read(ctx, request)
	if err != nil {
		return err
	}
	for {
		response, err := stream.Recv()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		printRecords(response)
	}
}

func (grpcClient) code(err error) string {
	return strings.ToLower(code.Code(status.Code(err)).String())
}
